package struct User: Hashable, Sendable {
    package let identity: Identity
    package let tags: [Tag]
    /// ARN of the managed policy that bounds what the user can be granted.
    package let permissionsBoundary: String?
}

/// A user, or a caller who means itself.
package enum UserReference: Sendable {
    case name(String)
    case id(String)
}

/// Users (iam-api.md 5.1).
extension AccountIdentities {
    /// - Parameters:
    ///   - boundary: ARN of a managed policy.
    ///   - id: New, of ``UniqueID``.
    ///   - now: In seconds since 1970; so everywhere.
    package mutating func createUser(
        _ name: String, path: String = "/", boundary: String? = nil, tags: [Tag] = [], id: String, at now: Int64
    ) throws(IdentityFailure) -> User {
        let tags = try Self.merged(tags, of: UserRecord.self)
        try admit(UserRecord.self, name)
        let record = UserRecord(name: name, path: path, id: id, createdAt: now, boundary: try boundary.map(boundaryID), tags: tags)
        put(record)
        return user(record)
    }

    package func user(_ reference: UserReference) throws(IdentityFailure) -> User { user(try find(reference)) }

    package func users(_ request: PageRequest, pathPrefix: String = "/") -> Page<User> {
        page(UserRecord.self, request, pathPrefix: pathPrefix).map { user($0) }
    }

    package mutating func updateUser(_ name: String, newName: String? = nil, newPath: String? = nil) throws(IdentityFailure) {
        try rename(UserRecord.self, name, to: newName, path: newPath)
    }

    /// Refuses a user that still has something. AWS's order of several refusals is known for policies only.
    package mutating func deleteUser(_ name: String) throws(IdentityFailure) {
        let record = try find(UserRecord.self, name)
        try requireNoPolicies(record)
        guard record.accessKeys.isEmpty else { throw .mustFirst("delete access keys") }
        guard record.groups.isEmpty else { throw .mustFirst("remove users from group") }
        remove(record)
    }

    func user(_ record: UserRecord) -> User {
        User(identity: identity(record), tags: record.tags, permissionsBoundary: record.boundary.flatMap(arn(ofPolicy:)))
    }

    func find(_ reference: UserReference) throws(IdentityFailure) -> UserRecord {
        switch reference {
        case .name(let name): return try find(UserRecord.self, name)
        case .id(let id):
            guard let record = users[id: id] else { throw UserRecord.missing(id) }
            return record
        }
    }
}
