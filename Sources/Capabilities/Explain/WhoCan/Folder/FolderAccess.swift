/// One page of the readers of a folder. It covers some of the folder's secrets or parameters in one account.
struct FolderAccess: Codable, Sendable {
    /// A principal, and why it can read.
    struct Reader: Codable, Hashable, Sendable {
        let account: String
        /// An ARN, `*`, or the name of a team or a person.
        let principal: String
        let type: SecretAccess.Kind
        let read: SecretAccess.Certainty
        /// The statements and grants that allow it. Empty for the root.
        let by: [String]
        /// Conditions that must all hold.
        let onlyIf: [String]
        /// For a role: whom its trust policy names.
        var assumedBy: [SecretAccess.TrustedPrincipal]?
        var assumedByIsTruncated: Bool?
        /// For a role: the teams whose members can sign in to it.
        var teams: [String]?
    }

    struct Entry: Codable, Sendable {
        let reader: Reader
        /// Indices into ``FolderAccess/resources``.
        let resources: [Int]
    }

    /// The ARNs of the secrets or parameters.
    var resources: [String] = []
    var entries: [Entry] = []
    /// Why the folder may have more than the pages list, as sentences.
    var missing: [String] = []
    /// The region in which the account's grants are changed, if it is another.
    var homeRegion: String?
    /// Tells a client of release 0.13.0 that a search of the trail reports other regions as gaps.
    var findsRegionGaps = true
    /// What precedes a person's subject in the caller ID of their `SignIn` records; nil while sign-in is not enabled.
    var callerIdPrefix: String?
}
