internal import LMDB
package import Secrets
package import State

/// A secret whose rotation ends a database user's password and sessions. It may be a replica.
package struct PersonalLogin: Sendable {
    package let arn: String
    package let record: SecretRecord
    package let lastRotatedAt: Timestamp?
    /// The ARN of the role with which the rotation itself reads the secret.
    package let functionRole: String?

    package var name: String { record.name.rawValue }

    /// The version that the last rotation has set in the database, if the secret still has it.
    package var rotatedVersion: SecretVersion? {
        lastRotatedAt.flatMap { time in
            record.versions.filter { $0.createdAt <= time }.max { $0.createdAt < $1.createdAt }
        }
    }

    /// From when the password that works could be read, as AWSPENDING at first.
    package var passwordCreatedAt: Timestamp { rotatedVersion?.createdAt ?? lastRotatedAt ?? record.createdAt }
}

extension PersonalLogin {
    /// Returns the same login as it is now; nil if it is gone, or is no personal login any more.
    package func reloaded(from store: StateStore) throws -> Self? {
        let rotation = try store.environment.read { txn in
            try store.rotations.rotation(of: record.number, in: txn).flatMap {
                try store.rotations.loginKind(of: $0, in: txn) == .personal ? $0 : nil
            }
        }
        // The rotation is read first, so that the record has the version which it has set.
        guard let rotation, let current = try store.secrets.record(at: SecretAddress(key: record.key)),
            current.number == record.number
        else { return nil }
        return Self(arn: arn, record: current, lastRotatedAt: rotation.lastRotatedAt, functionRole: functionRole)
    }
}

/// Finds the personal logins without reading every secret. Thread-safe.
package final class PersonalLoginList: Sendable {
    private let store: StateStore
    private let names: SecretNameScanner

    package init(store: StateStore) {
        self.store = store
        names = SecretNameScanner(store: store)
    }

    /// A number that changes whenever any rotation does.
    package func changeCount() throws -> Int { try store.withIndex(FunctionGroup.self) { index, _ in index.readCount } }

    /// Returns the secret numbers of the personal logins, by account.
    package func numbers(in account: AccountID? = nil) throws -> [AccountID: Set<UInt64>] {
        try store.withIndex(FunctionGroup.self) { index, txn in
            var numbers: [AccountID: Set<UInt64>] = [:]
            for (group, entries) in index.entries where account ?? group.source.key.account == group.source.key.account
            {
                guard try store.rotations.loginKind(rotatedBy: group.source, in: txn) == .personal else { continue }
                numbers[group.source.key.account, default: []].formUnion(
                    entries.compactMap { StateKeys.number(decoding: $0.key.span.bytes) })
            }
            return numbers
        }
    }

    /// Returns an account's personal logins, ordered by name.
    package func logins(in account: AccountID) throws -> [PersonalLogin] {
        guard let numbers = try numbers(in: account)[account] else { return [] }
        let arns = try names.arns(of: Array(numbers), in: account)
        var roles: [RegionalFunctionKey: String] = [:]
        var logins: [PersonalLogin] = []
        for number in numbers {
            let rotation = try store.environment.read { txn in try store.rotations.rotation(of: number, in: txn) }
            guard let rotation, let source = rotation.functionSource, let arn = arns[number],
                let record = try store.secrets.record(at: SecretAddress(key: arn.secretKey)), record.number == number
            else { continue }
            if roles[source] == nil {
                roles[source] = try store.environment.read { txn in
                    try store.rotations.function(of: source, in: txn)?.content.role
                }
            }
            logins.append(
                PersonalLogin(
                    arn: arn.description, record: record, lastRotatedAt: rotation.lastRotatedAt,
                    functionRole: roles[source]))
        }
        return logins.sorted { $0.name < $1.name }
    }
}

/// Indexes all rotations by their function. Entries have no meaningful timestamp.
private struct FunctionGroup: RowGroup {
    let source: RegionalFunctionKey

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        return rotation.functionSource.map { [Self(source: $0): Timestamp(millisecondsSince1970: 0)] } ?? [:]
    }
}
