internal import AccessRequests
internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import Identities
internal import LMDB
internal import Rotation
internal import State

/// The grantees who have had a right to a personal login. Where the audit trail cannot tell who has read the password,
/// this row tells that somebody has lost their right. Since ``FeatureLevel/v0_13``.
///
/// Its sealed row is `format | ARN | names`.
struct LoginHolders: Equatable, Sendable {
    static let nameCountMax = 1_000
    private static let format: UInt8 = 1

    let arn: String
    /// Sorted texts such as "a grant to the team dba". Without any, there is no row.
    let names: [String]
}

extension LoginHolders {
    /// The beginnings of names. `apply` reads them, so a change needs a feature level.
    fileprivate static let grantPrefix = "a grant to "
    fileprivate static let standingPrefix = "a standing grant to "

    fileprivate var includeGrantOnRequest: Bool {
        names.count { $0.hasPrefix(Self.grantPrefix) } > names.count { $0.hasPrefix(Self.standingPrefix) }
    }

    init(of arn: String, _ names: Set<String>) {
        self.init(arn: arn, names: Array(names.sorted().prefix(Self.nameCountMax)))
    }
}

extension LoginHolders: StateRow {
    static let table = TableDescription.accessRequests
    static let prefix: [UInt8] = [3]

    /// Hashes the ARN, since keys are short and not encrypted.
    static func key(of arn: String) -> RowKey<Self> { makeKey { $0.write(SHA256.hash(arn.utf8.span.bytes)) } }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(arn)
        bytes.write(list: names)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        guard try reader.number(UInt8.self) == Self.format else { throw .unknownValue }
        self.init(
            arn: try UnrotatedValue.text(&reader), names: try reader.list(max: Self.nameCountMax, UnrotatedValue.text))
    }
}

/// Stores the holders of a personal login. Only the leader's ``RotationAfterLostRight`` proposes it.
struct PutLoginHolders: Equatable, Sendable {
    let holders: LoginHolders
}

extension PutLoginHolders: StateCommand {
    static let tags = [58]

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { holders = try LoginHolders(from: &reader) }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        holders.write(to: &bytes)
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        let key = LoginHolders.key(of: holders.arn)
        if holders.names.isEmpty {
            try transition.delete(key, in: &txn)
        } else {
            try transition.put(holders, at: key, in: &txn)
        }
        return .done
    }

    func effects(in schema: Schema) -> CommandEffects { .none }
    var lowDiskExemption: Revocation? { nil }
    var requiresConfirmedTime: Bool { true }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

/// An account's grants of reading, prepared for matching with many names.
struct ReadGrants: Sendable {
    private struct Grant {
        let grantee: String
        let needsApproval: Bool
        /// Nil for an administrator.
        let pattern: SecretPattern?
        let prefix: String
    }

    private var grants: [Grant] = []

    /// Includes the policies that `conclave access grant` writes for users, groups and roles.
    init(of identities: AccountIdentities, at now: Timestamp) {
        for grant in identities.allGrants where !grant.hasExpired(at: now.millisecondsSince1970 / 1_000) {
            add(grant.right, on: grant.pattern, to: grant.grantee.label, needsApproval: grant.approval != nil)
        }
        for (source, right, pattern) in identities.policyGrants {
            add(right, on: pattern, to: "the \(source.holderKind) \(source.holderName)", needsApproval: false)
        }
    }

    private mutating func add(_ right: SecretGrant.Access, on text: String, to grantee: String, needsApproval: Bool) {
        guard right.takesPattern || right == .admin else { return }
        let pattern = right == .admin ? nil : try? SecretPattern(text)
        grants.append(
            Grant(grantee: grantee, needsApproval: needsApproval, pattern: pattern, prefix: pattern?.prefix ?? ""))
    }

    /// Returns the ``LoginHolders/names``. A standing grant gives a second name, so that a new need for approval is a
    /// loss, and its end is none.
    func holders(of login: PersonalLogin) -> Set<String> {
        let covering = grants.filter { login.name.hasPrefix($0.prefix) && $0.pattern?.matches(login.name) != false }
        return Set(
            covering.flatMap {
                [LoginHolders.grantPrefix + $0.grantee]
                    + ($0.needsApproval ? [] : [LoginHolders.standingPrefix + $0.grantee])
            })
    }
}

/// Adds a holder to each login that can be requested, when the cluster may have missed approvals. They do not count
/// any more, so the leader finds that holder gone.
struct MissedApprovalsObserver: StateObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        let cause: String
        switch event {
        case .refounded(let isRestored): cause = isRestored ? "restore" : "recovery"
        case .reverted: cause = "revert"
        case .promoted: cause = "promotion"
        default: return
        }
        for holders in try transition.store.rows(LoginHolders.all, in: txn) where holders.includeGrantOnRequest {
            let row = LoginHolders(of: holders.arn, Set(holders.names + ["an approval from before a \(cause)"]))
            try transition.put(row, at: LoginHolders.key(of: row.arn), in: &txn)
        }
    }

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {}
}
