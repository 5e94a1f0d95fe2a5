/// The attributes shared by users, groups, roles, managed policies and instance profiles.
package struct Identity: Hashable, Sendable {
    package let path: String
    package let name: String
    /// The unique ID, which never changes.
    package let id: String
    package let arn: String
    /// In seconds since 1970.
    package let createdAt: Int64
}

extension AccountIdentities {
    func identity(_ record: some NamedRecord) -> Identity {
        Identity(path: record.path, name: record.name, id: record.id, arn: arn(of: record), createdAt: record.createdAt)
    }

    func arn<Record: NamedRecord>(of record: Record) -> String {
        let ownerAccount =
            Record.kind == .policy && AWSPolicies.table[id: record.id] != nil ? AWSPolicies.account : account
        return "arn:\(partition):iam::\(ownerAccount):\(Record.resourceType)\(record.path)\(record.name)"
    }

    /// Adds the path to a path-less ARN of one of this account's users, groups, roles or instance profiles. Returns
    /// other ARNs unchanged.
    ///
    /// Policies may match on paths, but requests carry only the name.
    package func withPath(_ arn: String) -> String {
        let accountPrefix = "arn:\(partition):iam::\(account):"
        guard arn.hasPrefix(accountPrefix) else { return arn }
        let parts = arn.dropFirst(accountPrefix.count).split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2 else { return arn }
        let sortKey = SortKey(ignoringCase: String(parts[1]))
        return switch parts[0] {
        case UserRecord.resourceType[...]: users[sortKey].map { self.arn(of: $0) } ?? arn
        case GroupRecord.resourceType[...]: groups[sortKey].map { self.arn(of: $0) } ?? arn
        case RoleRecord.resourceType[...]: roles[sortKey].map { self.arn(of: $0) } ?? arn
        case InstanceProfileRecord.resourceType[...]: instanceProfiles[sortKey].map { self.arn(of: $0) } ?? arn
        default: arn
        }
    }

    // MARK: Names

    func find<Record: NamedRecord>(_ type: Record.Type, _ name: String) throws(IdentityFailure) -> Record {
        guard let record = self[keyPath: Record.table][SortKey(ignoringCase: name)] else { throw Record.notFound(name) }
        return record
    }

    /// - Throws: If the name is already in use, or the quota has been reached.
    func checkCanCreate<Record: NamedRecord>(_ type: Record.Type, _ name: String) throws(IdentityFailure) {
        let table = self[keyPath: Record.table]
        guard table[SortKey(ignoringCase: name)] == nil else { throw Record.alreadyExists(name) }
        try Record.quota.check(table.count + 1)
    }

    /// Changes a record's name, path or both. Its ID, keys, memberships and policies are kept.
    mutating func rename<Record: NamedRecord>(_ type: Record.Type, _ name: String, to newName: String?, path: String?)
        throws(IdentityFailure)
    {
        var record = try find(type, name)
        if let newName {
            if let existingRecord = self[keyPath: Record.table][SortKey(ignoringCase: newName)],
                existingRecord.id != record.id
            {
                throw Record.alreadyExists(newName)
            }
            record.name = newName
        }
        if let path { record.path = path }
        put(record)
    }

    /// - Parameter pathPrefix: A plain string prefix of the path; it need not end at a slash.
    func page<Record: NamedRecord>(_ type: Record.Type, _ request: PageRequest, pathPrefix: String) -> Page<Record> {
        Page(
            request,
            of: self[keyPath: Record.table].records(after: request.startAfter).filter { $0.path.hasPrefix(pathPrefix) }
        ) { $0.sortKey }
    }
}
