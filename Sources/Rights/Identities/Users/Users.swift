package struct User: Hashable, Sendable {
    package let identity: Identity
    package let tags: [IAMTag]
    /// The ARN of the managed policy that caps the user's permissions.
    package let permissionsBoundary: String?
}

/// Identifies a user by name, or by unique ID when the caller refers to itself.
package enum UserReference: Sendable {
    case name(String)
    case id(String)
}

/// Users (iam-api.md 5.1).
extension AccountIdentities {
    /// - Parameter boundary: The ARN of a managed policy.
    /// - Parameter id: A fresh ID from ``UniqueID``.
    /// - Parameter now: In seconds since 1970, as in all methods of this type.
    package mutating func createUser(
        _ name: String, path: String = "/", boundary: String? = nil, tags: [IAMTag] = [], id: String, at now: Int64
    ) throws(IdentityFailure) -> User {
        let tags = try Self.mergedTags(tags, of: UserRecord.self)
        try checkCanCreate(UserRecord.self, name)
        let record = UserRecord(
            name: name, path: path, id: id, createdAt: now, boundary: try boundary.map(boundaryID), tags: tags)
        put(record)
        return user(record)
    }

    package func user(_ reference: UserReference) throws(IdentityFailure) -> User { user(try find(reference)) }

    package func users(_ request: PageRequest, pathPrefix: String = "/") -> Page<User> {
        page(UserRecord.self, request, pathPrefix: pathPrefix).map { user($0) }
    }

    package mutating func updateUser(_ name: String, newName: String? = nil, newPath: String? = nil)
        throws(IdentityFailure)
    {
        try rename(UserRecord.self, name, to: newName, path: newPath)
    }

    /// Fails if the user still has policies, access keys or groups. AWS is known to report policies first; its order
    /// for the other two is unknown.
    package mutating func deleteUser(_ name: String) throws(IdentityFailure) {
        let record = try find(UserRecord.self, name)
        try requireNoPolicies(record)
        guard record.accessKeys.isEmpty else { throw .deletionBlocked("delete access keys") }
        guard record.groups.isEmpty else { throw .deletionBlocked("remove users from group") }
        remove(record)
    }

    func user(_ record: UserRecord) -> User {
        User(
            identity: identity(record), tags: record.tags, permissionsBoundary: record.boundary.flatMap(arn(ofPolicy:)))
    }

    func find(_ reference: UserReference) throws(IdentityFailure) -> UserRecord {
        switch reference {
        case .name(let name): return try find(UserRecord.self, name)
        case .id(let id):
            guard let record = users[id: id] else { throw UserRecord.notFound(id) }
            return record
        }
    }
}
