package import API

/// Determines who would gain access if a secret or a parameter were restored under another name.
package protocol RestoreAccessComparer: Component {
    /// - Returns: A phrase for each Deny, approval or key policy that would stop applying.
    /// - Throws: `CommandFailure` if that cannot be determined.
    func endedProtections(of item: RenamedItem, _ services: Services) throws -> [String]
}

/// What decides the access to an item under its old and its new name. The cluster need not have the item.
package struct RenamedItem: Codable, Sendable {
    package let arn: String
    package let newARN: String
    package let tags: [String: String]
    /// The KMS keys of its versions; nil stands for the default key.
    package let keyARNs: [String?]
    package var type: String?
    /// A secret's policy, as stored.
    package var policy: String?
    package var newPolicy: String?

    package init(arn: String, newARN: String, tags: [String: String], keyARNs: [String?]) {
        self.arn = arn
        self.newARN = newARN
        self.tags = tags
        self.keyARNs = keyARNs
    }
}
