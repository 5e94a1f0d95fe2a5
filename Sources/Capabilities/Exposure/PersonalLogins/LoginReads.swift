internal import Access
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import Encodings
internal import Rotation
internal import Secrets
internal import State

/// A user, a role or a person who has read or written a personal login, as an audit record names them.
struct LoginReader: Hashable, Sendable {
    enum Identity: Hashable, Sendable {
        case user(Principal.User)
        case role(id: String, arn: String, sessionName: String)
    }

    let account: AccountID
    let identity: Identity
    /// The name of the person behind a role's session, if there may be one.
    var sourceIdentity: String?
    /// The provider's other names for that person, normally with the subject last.
    var providerNames: [String] = []
    /// The ARN of the provider, unless the session was opened with AssumeRole.
    var provider: String?

    var name: String {
        switch identity {
        case .user(let user): "The user \(user.name)"
        case .role(_, let arn, _): sourceIdentity ?? "The role \(Self.lastSegment(of: arn))"
        }
    }

    /// Fails for a root, which keeps its rights, and for a federated user, whose record does not name its parent.
    init?(of fields: AuditFields) {
        guard let account = fields[.account].flatMap({ AccountID($0) }), let id = fields[.callerID] else { return nil }
        self.account = account
        if let arn = fields[.role] {
            identity = .role(id: String(id.prefix { $0 != ":" }), arn: arn, sessionName: fields[.callerName] ?? "")
            guard let name = fields[.sourceIdentity] else { return }
            sourceIdentity = name
            providerNames = fields.values(.callerName).dropFirst().filter { $0 != name }
            provider = fields[.provider]
        } else if fields[.callerType] == "IAMUser", let arn = fields[.caller],
            let path = ARN(arn)?.resource(after: "user")
        {
            let name = Self.lastSegment(of: arn)
            identity = .user(Principal.User(id: id, name: name, path: String(path.dropLast(name.count))))
        } else {
            return nil
        }
    }

    /// Whether this may be the person with that subject and that session name.
    func isPerson(subject: String, name: String) -> Bool {
        providerNames.last == subject
            || sourceIdentity == name && (name == subject || providerNames.isEmpty || providerNames.contains(subject))
    }

    static func lastSegment(of arn: String) -> String { String(arn.split(separator: "/").last ?? "") }
}

/// Who has read or written some personal logins, according to the audit trail.
struct LoginReads: Sendable {
    /// Keeps a query small enough for one message to another node.
    private static let namesPerQueryMax = 200

    /// The versions that each reader knows, by the login's ARN.
    private(set) var byARN: [String: [LoginReader: AccessedVersions]] = [:]

    /// Adds this region's calls since `start`. Those that were added before may be added again.
    ///
    /// - Parameter asksOtherRegions: Whether the scanner's gaps should name the regions that have served these logins.
    mutating func add(
        of logins: [PersonalLogin], since start: Timestamp, from scanner: inout TrailScanner,
        asksOtherRegions: Bool = false
    ) async throws {
        for first in stride(from: 0, to: logins.count, by: Self.namesPerQueryMax) {
            let batch = logins[first...].prefix(Self.namesPerQueryMax)
            let loginsByARN = Dictionary(batch.map { ($0.arn, $0) }) { first, _ in first }
            var query = AuditQuery()
            query.require(oneOf: batch.map(\.name), in: .secret)
            query.since = start.millisecondsSince1970 - RequestActivity.clockMarginMilliseconds
            try await scanner.scanAll(query) { add($0.record, of: loginsByARN) }
            if asksOtherRegions { try await scanner.addRegionGaps(for: query) }
        }
    }

    private mutating func add(_ record: AuditRecord, of logins: [String: PersonalLogin]) {
        guard let reader = LoginReader(of: record.fields) else { return }
        var values = AccessedValues()
        values.add(record)
        for (arn, accessed) in values.byARN {
            guard let login = logins[arn], !login.isRotated(by: reader) else { continue }
            byARN[arn, default: [:]][reader, default: accessed].merge(accessed)
        }
    }

    /// Forgets the logins that are gone, and the readers of passwords that a rotation has replaced.
    mutating func keepCurrent(of logins: [PersonalLogin]) {
        var current: [String: [LoginReader: AccessedVersions]] = [:]
        for login in logins {
            let start = login.passwordCreatedAt.adding(milliseconds: -RequestActivity.clockMarginMilliseconds)
            current[login.arn] = byARN[login.arn]?.filter { $0.value.lastAccessedAt >= start }
        }
        byARN = current
    }
}

extension PersonalLogin {
    /// Whether the reader is the login's own function. A record names a role without its path.
    fileprivate func isRotated(by reader: LoginReader) -> Bool {
        guard case .role(_, let arn, _) = reader.identity, reader.account == record.account,
            reader.sourceIdentity == nil
        else { return false }
        return functionRole.map(LoginReader.lastSegment) == LoginReader.lastSegment(of: arn)
    }
}
