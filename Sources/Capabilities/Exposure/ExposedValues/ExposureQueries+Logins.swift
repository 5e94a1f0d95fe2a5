internal import AccessRequests
internal import LMDB
internal import Rotation
internal import Secrets
internal import State

/// What a new value does to the database sessions that an old one has opened.
extension ExposureQueries {
    /// Returns nil for a parameter, and for a secret whose function, if any, changes no password elsewhere.
    func loginKind(of arn: String) throws -> LoginKind? {
        try store.environment.read { txn in try login(arn, in: txn)?.kind }
            ?? owner(ofFollower: arn).map { _ in .shared }
    }

    func login(_ arn: String, in txn: borrowing ReadTransaction) throws -> (
        kind: LoginKind, record: SecretRecord, lastRotatedAt: Timestamp?
    )? {
        guard let key = secretKey(of: arn), let record = try store.secrets.record(key, in: txn),
            let rotation = try store.rotations.rotation(of: record.number, in: txn),
            let kind = try store.rotations.loginKind(of: rotation, in: txn)
        else { return nil }
        return (kind, record, rotation.lastRotatedAt)
    }

    /// Returns the name of a secret that is gone, so that nothing shows whether its value still works on some server.
    /// A personal login with the same name has taken over its user, and is checked instead.
    func nameIfDeleted(_ arn: String) throws -> String? {
        guard let key = secretKey(of: arn), try loginKind(of: arn) != .personal else { return nil }
        let record = try store.environment.read { txn in try store.secrets.record(key, in: txn) }
        return record.map { store.secrets.arn(of: $0).description } == arn ? nil : key.name.rawValue
    }

    /// The sentence for the reports that name deleted secrets.
    static func deletedSecretsText(_ names: some Sequence<String>) -> String {
        "Deleted secrets cannot be checked, and their passwords and sessions may still work: "
            + "\(names.sorted().joined(separator: ", "))."
    }

    /// Returns a personal login as exposed, unless a rotation has ended it since the access. A value that was written
    /// by hand ends neither the password in the database nor a session.
    func openPersonalLogin(_ arn: String, _ accessed: AccessedVersions) throws -> ExposedValue? {
        try store.environment.read { txn in
            guard let (kind, record, lastRotatedAt) = try login(arn, in: txn), kind == .personal else { return nil }
            if let lastRotatedAt, lastRotatedAt > accessed.lastAccessedAt,
                record.version(labelled: .current).map({ $0.createdAt <= lastRotatedAt }) == true
            {
                return nil
            }
            return ExposedValue(
                arn: store.secrets.arn(of: record).description, account: record.account, name: record.name.rawValue,
                state: .previousLogin, versionIDs: accessed.versionIDs.sorted())
        }
    }
}

extension LoginKind {
    /// The sentence for the reports that name shared logins.
    static func remainingSessionsText(_ names: some Sequence<String>) -> String {
        "\(AccessRequestRecord.remainingSessionsPhrase), since a new password ends none: "
            + "\(names.sorted().joined(separator: ", "))."
    }
}
