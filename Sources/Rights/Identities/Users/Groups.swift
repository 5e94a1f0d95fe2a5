/// Groups, which have no tags and no boundary (iam-api.md 5.3).
extension AccountIdentities {
    package mutating func createGroup(_ name: String, path: String = "/", id: String, at now: Int64)
        throws(IdentityFailure) -> Identity
    {
        try checkCanCreate(GroupRecord.self, name)
        let record = GroupRecord(name: name, path: path, id: id, createdAt: now)
        put(record)
        return identity(record)
    }

    /// Returns a group and one page of its users.
    package func group(_ name: String, _ request: PageRequest) throws(IdentityFailure) -> (
        group: Identity, users: Page<User>
    ) {
        let record = try find(GroupRecord.self, name)
        let members = users.records(after: request.startAfter).filter { $0.groups.contains(record.id) }
        return (identity(record), Page(request, of: members) { $0.sortKey }.map { user($0) })
    }

    package func groups(_ request: PageRequest, pathPrefix: String = "/") -> Page<Identity> {
        page(GroupRecord.self, request, pathPrefix: pathPrefix).map { identity($0) }
    }

    package func groups(ofUser name: String, _ request: PageRequest) throws(IdentityFailure) -> Page<Identity> {
        let records = try find(UserRecord.self, name).groups.compactMap { groups[id: $0] }
        return Page(request, of: records.sorted { $0.sortKey < $1.sortKey }) { $0.sortKey }.map { identity($0) }
    }

    package mutating func updateGroup(_ name: String, newName: String? = nil, newPath: String? = nil)
        throws(IdentityFailure)
    {
        try rename(GroupRecord.self, name, to: newName, path: newPath)
    }

    package mutating func deleteGroup(_ name: String) throws(IdentityFailure) {
        let record = try find(GroupRecord.self, name)
        guard !isReferenced(.membership(record.id)) else { throw .deletionBlocked("remove users from group") }
        try requireNoPolicies(record)
        remove(record)
    }

    // MARK: Membership (like AWS, looks up the user before the group)

    /// Succeeds even if the user is already a member.
    package mutating func addUser(_ userName: String, toGroup groupName: String) throws(IdentityFailure) {
        var user = try find(UserRecord.self, userName)
        let group = try find(GroupRecord.self, groupName)
        guard !user.groups.contains(group.id) else { return }
        guard user.groups.count < Quota.groupsPerUserMax else {
            throw IdentityFailure(
                .limitExceeded, "The maximum number of groups per user is exceeded for user: \(userName).")
        }
        user.groups.append(group.id)
        put(user)
    }

    /// Succeeds even if the user is not a member.
    package mutating func removeUser(_ userName: String, fromGroup groupName: String) throws(IdentityFailure) {
        var user = try find(UserRecord.self, userName)
        let group = try find(GroupRecord.self, groupName)
        user.groups.removeAll { $0 == group.id }
        put(user)
    }
}
