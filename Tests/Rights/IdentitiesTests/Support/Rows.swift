@testable import Identities

/// The rows of an account, as a store keeps them.
struct RowStore {
    private(set) var rows: [[UInt8]: [UInt8]] = [:]

    /// Stores the pending changes of `iam` and applies them to `follower`.
    mutating func take(from iam: inout AccountIdentities, follower: inout AccountIdentities) throws {
        for (key, content) in iam.takeChanges() {
            rows[key] = content
            if let content { try follower.load(key: key, content: content) } else { follower.unload(key: key) }
        }
    }

    func loaded() throws -> AccountIdentities {
        var iam = Example.empty
        for (key, content) in rows { try iam.load(key: key, content: content) }
        return iam
    }
}

extension AccountIdentities {
    /// Every record as text.
    var contents: [String] {
        func describe<Record: IdentityRecord>(_ table: Table<Record>) -> [String] {
            table.all.map { "\(Record.kind) \(String(decoding: RowCoding.encode($0), as: UTF8.self))" }
        }
        return describe(accountSettings) + describe(users) + describe(groups) + describe(roles) + describe(policies)
            + describe(instanceProfiles) + describe(openIDProviders)
            + describe(lastUses)
    }

    /// Inconsistencies in the indexes. Must always be empty.
    var inconsistencies: [String] {
        var (flaws, references): ([String], [RecordReference: Int]) = ([], [:])
        func check<Record: IdentityRecord>(_ table: Table<Record>) {
            var previous: SortKey?
            for record in table.all {
                if let previous, previous >= record.sortKey { flaws.append("\(record.sortKey) is out of order") }
                previous = record.sortKey
                if table[record.sortKey] != record { flaws.append("\(record.sortKey) is not found") }
                for id in record.lookupIDs where table[id: id] != record { flaws.append("\(id) is not found") }
                for reference in record.references { references[reference, default: 0] += 1 }
            }
        }
        check(accountSettings)
        check(users)
        check(groups)
        check(roles)
        check(policies)
        check(instanceProfiles)
        check(openIDProviders)
        check(lastUses)
        check(grants)
        for (reference, expected) in references {
            if referenceCount(reference) != expected {
                flaws.append("\(reference) is counted \(referenceCount(reference)) times, not \(expected)")
            }
            let exists =
                switch reference {
                case .attachment(let id), .boundary(let id): policyRecord(policyID: id) != nil
                case .membership(let id): groups[id: id] != nil
                case .instanceProfile(let id): roles[id: id] != nil
                // Teams exist only at the identity provider.
                case .approvers: true
                }
            if !exists { flaws.append("\(reference) is dangling") }
        }
        return flaws
    }
}
