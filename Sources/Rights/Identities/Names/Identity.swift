/// What users, groups, roles, managed policies and instance profiles have in common.
package struct Identity: Hashable, Sendable {
    package let path: String
    package let name: String
    /// Stays with it for life.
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
        let owner = Record.kind == .policy && AWSPolicies.all[id: record.id] != nil ? AWSPolicies.account : account
        return "arn:\(partition):iam::\(owner):\(Record.resourceType)\(record.path)\(record.name)"
    }

    /// Puts the path into an ARN that names a user, group, role or instance profile of the account without one. Other ARNs stay as they are.
    ///
    /// For policies, which may speak of paths: a request has only the name.
    package func withPath(_ arn: String) -> String {
        let start = "arn:\(partition):iam::\(account):"
        guard arn.hasPrefix(start) else { return arn }
        let parts = arn.dropFirst(start.count).split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2 else { return arn }
        let place = Place(ignoringCase: String(parts[1]))
        return switch parts[0] {
        case UserRecord.resourceType[...]: users[place].map { self.arn(of: $0) } ?? arn
        case GroupRecord.resourceType[...]: groups[place].map { self.arn(of: $0) } ?? arn
        case RoleRecord.resourceType[...]: roles[place].map { self.arn(of: $0) } ?? arn
        case InstanceProfileRecord.resourceType[...]: instanceProfiles[place].map { self.arn(of: $0) } ?? arn
        default: arn
        }
    }

    // MARK: Names

    func find<Record: NamedRecord>(_ type: Record.Type, _ name: String) throws(IdentityFailure) -> Record {
        guard let record = self[keyPath: Record.table][Place(ignoringCase: name)] else { throw Record.missing(name) }
        return record
    }

    /// - Throws: If there is one of that name, or no room for another.
    func admit<Record: NamedRecord>(_ type: Record.Type, _ name: String) throws(IdentityFailure) {
        let table = self[keyPath: Record.table]
        guard table[Place(ignoringCase: name)] == nil else { throw Record.taken(name) }
        try Record.quota.admit(table.count + 1)
    }

    /// Gives it another name, path or both; id, keys, memberships and policies stay.
    mutating func rename<Record: NamedRecord>(_ type: Record.Type, _ name: String, to newName: String?, path: String?) throws(IdentityFailure) {
        var record = try find(type, name)
        if let newName {
            if let other = self[keyPath: Record.table][Place(ignoringCase: newName)], other.id != record.id { throw Record.taken(newName) }
            record.name = newName
        }
        if let path { record.path = path }
        put(record)
    }

    /// - Parameter pathPrefix: With which the path begins, not only in whole parts.
    func page<Record: NamedRecord>(_ type: Record.Type, _ request: PageRequest, pathPrefix: String) -> Page<Record> {
        Page(request, of: self[keyPath: Record.table].records(behind: request.start).filter { $0.path.hasPrefix(pathPrefix) }) { $0.place }
    }
}
