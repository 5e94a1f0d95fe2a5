internal import Crypto
internal import Policies
internal import Synchronization

/// A right that an account gives to a team or a person of an identity provider. Its JSON is stored.
package struct AccessGrant: Codable, Equatable, Sendable {
    package struct Grantee: Codable, Sendable, Hashable {
        package enum Kind: String, Codable, Sendable { case team, person }

        private static let subjectPrefix = "subject:"

        package let kind: Kind
        /// A group as the provider names it, an address in lower case, or a subject. A subject that could be taken for
        /// an address has `subject:` before it.
        package let name: String

        /// - Parameter name: A stored ``name``.
        package init(kind: Kind, name: String) {
            self.kind = kind
            self.name = name
        }

        package static func team(_ name: String) -> Self { Self(kind: .team, name: name) }

        package static func person(address: String) -> Self { Self(kind: .person, name: address.asciiLowercased) }

        package static func person(subject: String) -> Self {
            let isAmbiguous = subject.utf8.contains(UInt8(ascii: "@")) || subject.utf8.starts(with: subjectPrefix.utf8)
            return Self(kind: .person, name: isAmbiguous ? subjectPrefix + subject : subject)
        }

        package var label: String { "the \(kind.rawValue) \(name)" }

        package var isAddress: Bool { kind == .person && name.contains("@") && !name.hasPrefix(Self.subjectPrefix) }

        /// Identifies the grantee at an issuer. Unlike `==` on strings, it tells equivalent Unicode spellings apart.
        func key(at issuer: String) -> String { digest([issuer, kind.rawValue, name]) }
    }

    /// The role to which grants admit people.
    package static let roleName = "conclave-people"

    package static let sharedRoleWarning =
        "everybody who has a grant or approves requests gets the rights of the role \(roleName), without approval."

    /// Explains why ``AccountIdentities/grantsCount(inRole:)`` is false.
    package static let restrictedRoleNote =
        "Grants count only in the role \(roleName), because it has a Deny, a permissions boundary or an edited trust "
        + "policy. Sign in to that role."

    /// Random, and new whenever the terms change, which ends the requests that are based on the grant.
    package internal(set) var id: String
    /// The provider's ``Policies/Issuer/name``.
    package let issuer: String
    package let grantee: Grantee
    package let right: SecretGrant.Access
    /// A ``SecretPattern/text``; `*` for an administrator or an auditor.
    package let pattern: String
    /// In seconds since 1970.
    package var expiresAt: Int64?
    package var requiresSecondFactor = false
    package var approval: ApprovalTerms?
    /// The names of the files of `conclave apply` that declare the grant. Written from feature level 10 on.
    package internal(set) var managedBy: [String]?

    package init(id: String, issuer: String, grantee: Grantee, right: SecretGrant.Access, pattern: SecretPattern) {
        self.id = id
        self.issuer = issuer
        self.grantee = grantee
        self.right = right
        self.pattern = pattern.text
    }

    package var label: String {
        "the grant of \(right.rawValue)\(right.takesPattern ? " on \(pattern)" : "") to \(grantee.label)"
    }

    /// - Parameter now: In seconds since 1970.
    package func hasExpired(at now: Int64) -> Bool { expiresAt.map { $0 <= now } ?? false }

    /// Whether the grant gives all of this access.
    package func covers(_ right: SecretGrant.Access, on pattern: SecretPattern) -> Bool {
        guard self.right.takesPattern, right.takesPattern else { return self.right == .admin || self.right == right }
        return right <= self.right && (try? SecretPattern(self.pattern))?.contains(pattern) == true
    }

    /// Whether the grant may give the value of a name, or of any name of a pattern.
    package func overlaps(_ name: String) -> Bool {
        right.takesPattern ? (try? SecretPattern(pattern))?.matches(name) == true : right == .admin
    }

    /// Decodes a row of an account. Returns nil for other kinds of rows.
    package init?(rowKey: [UInt8], content: () throws -> [UInt8]?) rethrows {
        guard rowKey.first == RowKind.grant.rawValue,
            let record = try content().flatMap({ RowCoding.decode(GrantRecord.self, $0) })
        else { return nil }
        self = record.grant
    }
}

extension AccessGrant.Grantee {
    /// Parses an address or a subject, as an administrator types it. Fails for a malformed address.
    package init?(person text: String) {
        if text.utf8.starts(with: Self.subjectPrefix.utf8) {
            guard text != Self.subjectPrefix else { return nil }
            self = .person(subject: String(decoding: text.utf8.dropFirst(Self.subjectPrefix.count), as: UTF8.self))
        } else if text.utf8.contains(UInt8(ascii: "@")) {
            let parts = text.split(separator: "@", omittingEmptySubsequences: false)
            guard parts.count == 2, !parts.contains(""), text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
                return nil
            }
            self = .person(address: text)
        } else {
            self = .person(subject: text)
        }
    }
}

/// The row of an ``AccessGrant``. Copies of an account share it, so its policy is compiled once.
///
/// The key begins with the grantee's, so that the grants of one grantee are adjacent. A grantee has at most one grant
/// for each right and pattern.
final class GrantRecord: IdentityRecord {
    static let kind = RowKind.grant
    static var table: WritableKeyPath<AccountIdentities, Table<GrantRecord>> { \.grants }

    let grant: AccessGrant
    let sortKey: SortKey
    let compiledPolicy = Mutex<Policy?>(nil)

    init(_ grant: AccessGrant) {
        self.grant = grant
        sortKey = SortKey(grant.grantee.key(at: grant.issuer) + digest([grant.right.rawValue, grant.pattern]))
    }

    convenience init(from decoder: any Decoder) throws { self.init(try AccessGrant(from: decoder)) }

    func encode(to encoder: any Encoder) throws { try grant.encode(to: encoder) }

    static func == (left: GrantRecord, right: GrantRecord) -> Bool { left.grant == right.grant }

    var lookupIDs: [String] { [grant.id] }

    var references: [RecordReference] {
        grant.approval?.allApprovers.map { .approvers($0.key(at: grant.issuer)) } ?? []
    }
}

/// Returns 32 hexadecimal digits that identify a list of texts. They are part of stored keys.
func digest(_ texts: [String]) -> String {
    let joined = texts.map { "\($0.utf8.count):\($0)" }.joined()
    return String(SHA256.hash(joined.utf8.span.bytes).hex.prefix(32))
}
