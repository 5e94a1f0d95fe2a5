internal import FoundationEssentials

package struct AccessKeyMetadata: Hashable, Sendable {
    package let id: String
    package let userName: String
    package let isActive: Bool
    package let createdAt: Int64
}

/// A user's access key, with what is needed to verify a signature and identify the signer.
package struct UserSigningKey: Sendable {
    package let wrappedSecret: [UInt8]
    package let isActive: Bool
    package let user: Identity
}

/// Access keys of users (iam-api.md 5.2).
extension AccountIdentities {
    /// - Parameter id: A fresh ID from ``AccessKeyID``.
    /// - Parameter wrappedSecret: The encrypted secret, which is opaque to this module.
    package mutating func createAccessKey(
        of reference: UserReference, id: String, wrappedSecret: [UInt8], at now: Int64
    ) throws(IdentityFailure) -> AccessKeyMetadata {
        var user = try find(reference)
        try Quota.accessKeysPerUser.check(user.accessKeys.count + 1)
        // A random ID collides with an existing one about once in billions. Clients retry after ServiceFailure.
        guard users[id: id] == nil else { throw IdentityFailure(.serviceFailure, nil) }
        let key = AccessKeyRecord(id: id, createdAt: now, isActive: true, wrappedSecret: Data(wrappedSecret))
        user.accessKeys.append(key)
        put(user)
        return accessKey(key, of: user)
    }

    package func accessKeys(of reference: UserReference, _ request: PageRequest) throws(IdentityFailure) -> Page<
        AccessKeyMetadata
    > {
        let user = try find(reference)
        return Page(request, of: user.accessKeys.sorted { $0.id < $1.id }) { SortKey($0.id) }.map {
            accessKey($0, of: user)
        }
    }

    /// - Parameter id: One of that user's keys. Other users' keys are reported as not found.
    package mutating func updateAccessKey(_ id: String, of reference: UserReference, active: Bool)
        throws(IdentityFailure)
    {
        var (user, position) = try findAccessKey(id, of: reference)
        user.accessKeys[position].isActive = active
        put(user)
    }

    package mutating func deleteAccessKey(_ id: String, of reference: UserReference) throws(IdentityFailure) {
        var (user, position) = try findAccessKey(id, of: reference)
        user.accessKeys.remove(at: position)
        put(user)
        removeLastUse(of: id)
    }

    package func signingKey(_ id: String) -> UserSigningKey? {
        guard let user = users[id: id], let key = user.accessKeys.first(where: { $0.id == id }) else { return nil }
        return UserSigningKey(wrappedSecret: Array(key.wrappedSecret), isActive: key.isActive, user: identity(user))
    }

    private func accessKey(_ key: AccessKeyRecord, of user: UserRecord) -> AccessKeyMetadata {
        AccessKeyMetadata(id: key.id, userName: user.name, isActive: key.isActive, createdAt: key.createdAt)
    }

    private func findAccessKey(_ id: String, of reference: UserReference) throws(IdentityFailure) -> (UserRecord, Int) {
        let user = try find(reference)
        guard let position = user.accessKeys.firstIndex(where: { $0.id == id }) else {
            throw .notFound("The Access Key with id \(id) cannot be found.")
        }
        return (user, position)
    }
}
