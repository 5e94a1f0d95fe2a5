internal import Access
internal import ByteCodec
internal import State

/// Records that sessions were ended early. The key says which sessions, and what the time means.
struct SessionEnd {
    let time: Timestamp
}

extension SessionEnd: StateRow {
    private enum Prefix: UInt8, CaseIterable {
        case byOperator = 3
        case consoleSession = 4
        case byAccount = 5
        case allSessions = 6
    }

    static let table = TableDescription.signIn
    static let ownPrefixes = Prefix.allCases.map { [$0.rawValue] }

    /// The key of the time when the operator last ended the sessions for a name, email address or `sub`.
    static func key(name: String) -> RowKey<Self> { key(.byOperator, hashing: name.foldedBytes) }

    /// The key of the time when an account last ended the sessions of a person.
    static func key(subjectDigest: [UInt8], in account: AccountID) -> RowKey<Self> {
        key(.byAccount, hashing: Array(account.description.utf8) + subjectDigest)
    }

    /// The key of the time when a rejoin last ended all sessions. Written since ``FeatureLevel/v0_13``.
    static var keyOfAllSessions: RowKey<Self> { RowKey(stored: [Prefix.allSessions.rawValue]) }

    /// The key of the time when the caller's revoked console session would have expired.
    static func key(consoleSession caller: Principal) -> RowKey<Self> {
        RowKey(stored: keyPrefix(accessKeyOf: caller).bytes + SignInState.digest(Array(caller.accessKeyID.utf8)))
    }

    /// Selects the revoked console sessions that were opened with the same access key as the caller's.
    static func keyPrefix(accessKeyOf caller: Principal) -> RowKey<Self> {
        key(.consoleSession, hashing: Array("\(caller.account)/\(caller.session?.longTermKey?.id ?? "")".utf8))
    }

    private static func key(_ prefix: Prefix, hashing bytes: [UInt8]) -> RowKey<Self> {
        RowKey(stored: [prefix.rawValue] + SignInState.digest(bytes))
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) { time = try reader.read() }
    func write(to bytes: inout [UInt8]) { bytes.write(time) }
}
