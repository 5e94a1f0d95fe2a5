internal import AWSClient
internal import ByteCodec
internal import Crypto
internal import KMS
internal import LMDB
package import RotationClient
package import Secrets
package import State

/// The secret whose rotation also writes a follower.
package struct LoginOwner: Sendable {
    package let record: SecretRecord
    /// It may be turned off or dormant.
    package let rotation: SecretRotation
    package let shape: LoginShape
}

/// Tells which secrets rotate with which; see ``LoginFollowers``. These queries open their own transactions, and may
/// decrypt, so they are not for `apply`.
extension RotationQueries {
    /// Returns the secrets that the rotation of `owner` writes too: those that its function lists, unless they are
    /// deleted, have their own rotation, or now name another user or server. Their passwords may be outdated.
    package func followers(of owner: SecretRecord) throws -> [SecretRecord] {
        guard let owner = try listing(of: owner) else { return [] }
        return try owner.shape.followers?.secrets.compactMap { secret in
            guard let address = secret.address(in: owner.record.account),
                let record = try store.secrets.record(at: address), record.deletion == nil,
                try follows(record, owner)
            else { return nil }
            return record
        } ?? []
    }

    /// Returns the owner that has `follower` among its ``followers(of:)``, or would if `follower` were not deleted. For
    /// a secret that no function lists, this costs one look-up in memory.
    package func owner(ofFollower follower: SecretRecord) throws -> LoginOwner? {
        try owners(listing: follower).first { try follows(follower, $0) }
    }

    /// Returns the owners whose functions list the secret, whatever it holds now.
    package func owners(listing follower: SecretRecord) throws -> [LoginOwner] {
        try owners(listing: LoginFollowers.Secret(follower), in: follower.account)
    }

    /// The secret need not exist any more.
    package func owners(listing secret: LoginFollowers.Secret, in account: AccountID) throws -> [LoginOwner] {
        let rows = try store.withIndex(FollowerGroup.self) { index, _ in
            [secret, nil].flatMap { index.entries[FollowerGroup(account: account, secret: $0)] ?? [] }
        }
        return try rows.compactMap { row in
            guard let stored = try store.get(RowKey<StoredFunction>(stored: row.key)),
                let shape = try LambdaFunction(stored, at: row.key, in: store).loginShape(in: store),
                let name = shape.followers.flatMap({ SecretName($0.owner) }),
                let record = try store.secrets.record(
                    at: SecretAddress(key: SecretKey(account: account, name: name))),
                // The row's function may be one that the owner does not use.
                record.deletion == nil, let owner = try listing(of: record),
                owner.shape.followers?.secrets.contains(secret) == true
            else { return nil }
            return owner
        }
    }

    /// Returns nil unless the secret's function lists followers for it.
    private func listing(of record: SecretRecord) throws -> LoginOwner? {
        guard let rotation = try store.environment.read({ txn in try rotation(of: record.number, in: txn) }),
            let source = rotation.functionSource,
            let shape = try store.environment.read({ txn in try function(of: source, in: txn) })?.loginShape(in: store),
            shape.followers?.owner == record.name.rawValue
        else { return nil }
        return LoginOwner(record: record, rotation: rotation, shape: shape)
    }

    /// Where a value cannot be read, the function's list decides.
    private func follows(_ follower: SecretRecord, _ owner: LoginOwner) throws -> Bool {
        let rotation = try store.environment.read { txn in try self.rotation(of: follower.number, in: txn) }
        guard rotation?.isEnabledOrDormant != true else { return false }
        guard let value = try currentValue(of: follower),
            let login = try currentValue(of: owner.record).flatMap({ try? owner.shape.read($0) })
        else { return true }
        return owner.shape.followerURL(value, of: login) != nil
    }

    /// Returns nil if the secret is deleted, has no value, or its key is not usable.
    func currentValue(of record: SecretRecord, or version: VersionSelector = VersionSelector()) throws -> SecretBytes? {
        let address = SecretAddress(key: record.key, suffix: record.suffix)
        guard case .success(let stored) = try store.secrets.value(at: address, version) else { return nil }
        do {
            return try store.secrets.valueCipher.plaintext(of: stored, under: try store.kms.material(of: stored.value))
        } catch is KeyFailure { return nil }
    }
}

extension FunctionQueries {
    /// Whether a runner of release 0.13.0 could leave a place of the login behind: a follower, or a URL member that
    /// names only the user. The variables do not tell such a member from a second name for the user.
    package func needsCurrentRunner(_ key: FunctionKey) throws -> Bool {
        guard let function = try function(FunctionARN(key, in: store.scope)),
            let shape = try function.loginShape(in: store)
        else { return false }
        let alternates = DatabaseFunctionKind(handler: function.content.handler) == .addsLogin
        return shape.followers != nil || alternates && shape.addresses != nil && !shape.sources.userCopies.isEmpty
    }

    /// Returns the value of `LOGIN_COPIES` without the secrets that no longer exist; nil if none is left.
    func existingFollowers(in variables: [String: String], of account: AccountID) throws -> String? {
        let secrets = try (try? LoginShape(variables: variables))?.followers?.secrets.filter { secret in
            try secret.address(in: account).flatMap(store.secrets.reference(at:)) != nil
        }
        return secrets?.isEmpty == false ? secrets?.map(\.description).joined(separator: ",") : nil
    }
}

extension LoginFollowers.Secret {
    init(_ record: SecretRecord) { self.init(name: record.name.rawValue, suffix: record.suffix.rawValue) }

    func address(in account: AccountID) -> SecretAddress? {
        guard let name = SecretName(name), let suffix = ARNSuffix(suffix) else { return nil }
        return SecretAddress(key: SecretKey(account: account, name: name), suffix: suffix)
    }
}

/// Indexes functions, and copies of other regions' functions, by the followers that they list. Entries have no
/// meaningful timestamp.
private struct FollowerGroup: RowGroup {
    let account: AccountID
    /// Nil for a function whose variables are encrypted, and may list any secret.
    let secret: LoginFollowers.Secret?

    static var table: TableDescription { .functions }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let stored = try store.decode(StoredFunction.self, stored: value, at: key.span.bytes)
        let function = try LambdaFunction(stored, at: key, in: store)
        guard BuiltInFunction(handler: function.content.handler)?.takesLoginShape == true
        else { return [:] }
        let secrets: [LoginFollowers.Secret?] =
            function.content.environmentKey == nil
            ? try function.loginShape(in: store)?.followers?.secrets ?? [] : [nil]
        return secrets.reduce(into: [:]) {
            $0[Self(account: function.arn.key.account, secret: $1)] = Timestamp(millisecondsSince1970: 0)
        }
    }
}

extension LambdaFunction {
    /// Decodes a function, or the copy of one, with the key of its row.
    init(_ stored: StoredFunction, at row: [UInt8], in store: StateStore) throws {
        let account =
            try RegionalFunctionKey(copyRowKey: row)?.key.account
            ?? ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) -> AccountID in
                let account: AccountID = try reader.read()
                _ = try reader.rest()
                return account
            }
        try self.init(stored, of: account, in: store.scope)
    }
}
