@testable import Identities

/// The rows of an account, as a store keeps them.
struct RowStore {
    private(set) var rows: [[UInt8]: [UInt8]] = [:]

    /// Writes down what changed, and tells a follower.
    mutating func take(from iam: inout AccountIdentities, follower: inout AccountIdentities) throws {
        for (key, content) in iam.takeChanges() {
            rows[key] = content
            if let content { try follower.load(key: key, content: content) } else { follower.forget(key: key) }
        }
    }

    func loaded() throws -> AccountIdentities {
        var iam = Example.empty
        for (key, content) in rows { try iam.load(key: key, content: content) }
        return iam
    }
}

extension AccountIdentities {
    /// Every record, in words.
    var contents: [String] {
        func words<Record: IdentityRecord>(_ table: Table<Record>) -> [String] {
            table.all.map { "\(Record.kind) \(String(decoding: RowCoding.encode($0), as: UTF8.self))" }
        }
        return words(accounts) + words(users) + words(groups) + words(roles) + words(policies) + words(instanceProfiles) + words(openIDProviders)
            + words(lastUses)
    }

    /// What is wrong with the indexes: nothing, ever.
    var flaws: [String] {
        var (flaws, references): ([String], [Reference: Int]) = ([], [:])
        func check<Record: IdentityRecord>(_ table: Table<Record>) {
            var previous: Place?
            for record in table.all {
                if let previous, previous >= record.place { flaws.append("\(record.place) is out of order") }
                previous = record.place
                if table[record.place] != record { flaws.append("\(record.place) is not found") }
                for id in record.ids where table[id: id] != record { flaws.append("\(id) is not found") }
                for reference in record.references { references[reference, default: 0] += 1 }
            }
        }
        check(accounts)
        check(users)
        check(groups)
        check(roles)
        check(policies)
        check(instanceProfiles)
        check(openIDProviders)
        check(lastUses)
        for (reference, expected) in references {
            if count(reference) != expected { flaws.append("\(reference) is counted \(count(reference)) times, not \(expected)") }
            let exists =
                switch reference {
                case .attachment(let id), .boundary(let id): record(policyID: id) != nil
                case .membership(let id): groups[id: id] != nil
                case .profile(let id): roles[id: id] != nil
                }
            if !exists { flaws.append("\(reference) leads nowhere") }
        }
        return flaws
    }
}
