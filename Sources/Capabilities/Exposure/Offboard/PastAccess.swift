internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import Identities
internal import JSON
internal import State

/// What the audit trail knows about access that has ended: revoked, replaced and expired grants, and what earlier offboardings have found.
struct PastAccess: Sendable {
    /// The content of a ``ExposureAuditAction/personAccessFound`` record. Offboarding ends the sessions and grants that
    /// are its only other source, so a later run needs it to list the same values.
    struct Snapshot: Codable, Sendable {
        let subject: String?
        let sessionNames: [String]
        let addresses: [String]
        let teams: [String]?
        /// The grants to the person, in one account.
        let grants: [PersonAccess.Grant]

        var identities: [SignInIdentity] {
            guard let subject else { return [] }
            return sessionNames.flatMap { name in
                (addresses.isEmpty ? [nil] : addresses.map(Optional.some)).map {
                    SignInIdentity(subject: subject, sessionName: name, address: $0)
                }
            }
        }

        func describes(_ person: PersonAccess) -> Bool {
            guard let subject, let other = person.names.subject else {
                return addresses.contains(where: person.addresses.contains)
            }
            return subject == other
        }

        func auditFields(in account: String) -> AuditFields {
            var fields = AuditFields(.read, ExposureAuditAction.personAccessFound)
            fields.add(.account, account)
            fields.add(.parameters, String(decoding: JSONText.bytes(self), as: UTF8.self))
            return fields.with(.ok)
        }
    }

    private(set) var snapshots: [(account: String, content: Snapshot)] = []
    private(set) var revokedGrants: Set<PersonAccess.Grant> = []

    init() {}

    /// - Parameter account: Nil for all accounts.
    init(in account: AccountID?, from scanner: inout TrailScanner) async throws {
        var query = AuditQuery()
        query.require(
            ExposureAuditAction.personAccessFound.rawValue, "PutAccessGrant", "DeleteAccessGrant", "ApplyAccessGrant",
            "AccessGrantExpired", in: .action)
        query.require(AuditOutcome.ok.rawValue, AuditOutcome.unknown.rawValue, in: .outcome)
        if let account { query.require(account.description, in: .account) }
        try await scanner.scanRemainingRecords(query) { add($0.record.fields) }
    }

    private mutating func add(_ fields: AuditFields) {
        guard let account = fields[.account], let text = fields[.parameters] else { return }
        if fields[.action] == ExposureAuditAction.personAccessFound.rawValue {
            if let snapshot = try? JSONText.value(Snapshot.self, from: SecretBytes(utf8: text)) {
                snapshots.append((account, snapshot))
            }
            return
        }
        if fields[.action] == "PutAccessGrant" {
            guard let label = fields.values(.detail).first(where: { $0.hasPrefix("replaces=") }),
                let old = LabelledGrant(String(label.trimmingPrefix("replaces=")))
            else { return }
            return addRevoked(old.right, on: old.pattern, from: old.grantee, in: account)
        }
        guard let parameters = try? JSONReader.read(text.utf8.span.bytes) else { return }
        let grant = parameters["old"]?["item"] ?? parameters
        guard let grantee = Self.grantee(of: grant), let right = grant["right"]?.text else { return }
        addRevoked(right, on: grant["pattern"]?.text, from: grantee, in: account)
    }

    private mutating func addRevoked(
        _ right: String, on pattern: String?, from grantee: AccessGrant.Grantee, in account: String
    ) {
        guard let pattern = try? SecretPattern(pattern ?? "*") else { return }
        revokedGrants.insert(
            PersonAccess.Grant(
                account: account, kind: grantee.kind.rawValue, name: grantee.name, right: right,
                pattern: right == SecretGrant.Access.admin.rawValue ? nil : pattern.text))
    }

    private static func grantee(of grant: JSONValue) -> AccessGrant.Grantee? {
        if let kind = grant["kind"]?.text.flatMap(AccessGrant.Grantee.Kind.init), let name = grant["name"]?.text {
            return AccessGrant.Grantee(kind: kind, name: name)
        }
        return grant["team"]?.text.map(AccessGrant.Grantee.team)
            ?? grant["person"]?.text.flatMap { AccessGrant.Grantee(person: $0) }
    }
}
