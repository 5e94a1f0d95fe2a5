internal import API
internal import AWSClient
internal import LMDB
package import RotationClient
package import Secrets
internal import State

/// A secret's part in a login that applications share, and that a built-in function rotates. The rotation may be turned
/// off, since the passwords that it has replaced stay dead.
package struct OwnedLogin: Sendable {
    package enum Role: Sendable {
        /// The secret that rotates.
        case owner
        /// A URL that rotates with the owner.
        case follower
        /// Names the server, user or database of a bare password.
        case sibling
    }

    package let role: Role
    let owner: SecretRecord
    let rotation: SecretRotation
    /// How the owner holds the login. Nil while the KMS key of the function's variables is unusable.
    package let shape: LoginShape?
    /// Known only for the owner.
    var function: BuiltInFunction?
}

/// These queries open their own transactions, and may decrypt, so they are not for `apply`.
extension RotationQueries {
    /// For a secret that has no part in a login, this costs one look-up of a row, and two in memory.
    package func ownedLogin(in record: SecretRecord, orSibling: Bool = true) throws -> OwnedLogin? {
        if let owner = try owner(ofFollower: record) {
            return OwnedLogin(role: .follower, owner: owner.record, rotation: owner.rotation, shape: owner.shape)
        }
        return try login(rotatedIn: record) ?? (orSibling ? login(withSibling: record) : nil)
    }

    private func login(rotatedIn record: SecretRecord) throws -> OwnedLogin? {
        let found = try store.environment.read { txn -> (SecretRotation, LambdaFunction)? in
            guard let rotation = try rotation(of: record.number, in: txn), try rotatesSharedLogin(rotation, in: txn),
                let source = rotation.functionSource, let function = try function(of: source, in: txn)
            else { return nil }
            return (rotation, function)
        }
        guard let (rotation, function) = found else { return nil }
        return OwnedLogin(
            role: .owner, owner: record, rotation: rotation,
            shape: try function.variables(in: store).flatMap { try? LoginShape(variables: $0) },
            function: BuiltInFunction(handler: function.content.handler))
    }

    /// A function does not name the secret that it rotates, but that is in the folder of its siblings.
    private func login(withSibling record: SecretRecord) throws -> OwnedLogin? {
        let name = record.name.rawValue
        let rows = try store.withIndex(SiblingGroup.self) { index, _ in
            [name, nil].flatMap { index.entries[SiblingGroup(account: record.account, name: $0)] ?? [] }
        }
        let isListed = try rows.contains { row in
            try store.get(RowKey<StoredFunction>(stored: row.key)).flatMap {
                try LambdaFunction($0, at: row.key, in: store).loginShape(in: store)
            }?.siblings.contains(name) == true
        }
        guard isListed else { return nil }
        // The names nearly always begin with the same word, which spares a walk through a large folder.
        let word = name.dropFirst(name.folder.count).prefix(2)
        for prefix in [name.folder + word, name.folder] {
            var query = ListQuery(account: record.account)
            (query.order, query.namePrefix) = (.name, prefix)
            repeat {
                let page = try store.secrets.list(query, through: .unrestricted) { $0.rotation?.settings != nil }
                for owner in page.records {
                    guard let login = try login(rotatedIn: owner), login.shape?.siblings.contains(name) == true else {
                        continue
                    }
                    return OwnedLogin(role: .sibling, owner: owner, rotation: login.rotation, shape: login.shape)
                }
                query.cursor = page.next
            } while query.cursor != nil
        }
        return nil
    }
}

/// Indexes functions, and copies of other regions' functions, by the siblings that they read. Entries have no
/// meaningful timestamp.
private struct SiblingGroup: RowGroup {
    let account: AccountID
    /// Nil for a function whose variables are encrypted, and may name any secret.
    let name: String?

    static var table: TableDescription { .functions }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let stored = try store.decode(StoredFunction.self, stored: value, at: key.span.bytes)
        let function = try LambdaFunction(stored, at: key, in: store)
        guard BuiltInFunction(handler: function.content.handler)?.takesLoginShape == true else { return [:] }
        let names: [String?] =
            function.content.environmentKey == nil ? try function.loginShape(in: store)?.siblings ?? [] : [nil]
        return names.reduce(into: [:]) {
            $0[Self(account: function.arn.key.account, name: $1)] = Timestamp(millisecondsSince1970: 0)
        }
    }
}
