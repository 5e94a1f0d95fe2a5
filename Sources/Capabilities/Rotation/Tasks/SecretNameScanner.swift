internal import API
internal import Secrets
internal import State
internal import Synchronization

/// Finds the ARNs of secrets by their numbers, for a rotation whose row does not lead to the secret's name. Thread-safe.
final class SecretNameScanner: Sendable {
    private let store: StateStore
    /// The names that a scan has found, by the secret's number. A secret keeps both for life.
    private let scannedARNs = Mutex<[UInt64: SecretARN]>([:])

    init(store: StateStore) { self.store = store }

    /// Lists the account's secrets, unless an earlier scan has found all of `numbers`.
    func arns(of numbers: [UInt64], in account: AccountID) throws -> [UInt64: SecretARN] {
        var missing = scannedARNs.withLock { Set(numbers).subtracting($0.keys) }
        var query = ListQuery(account: account)
        query.includesScheduled = true
        while !missing.isEmpty {
            let page = try store.secrets.list(query, through: .unrestricted) { [missing] in
                missing.contains($0.number)
            }
            for record in page.records {
                missing.remove(record.number)
                scannedARNs.withLock { $0[record.number] = store.secrets.arn(of: record) }
            }
            guard let next = page.next else { break }
            query.cursor = next
        }
        return scannedARNs.withLock { $0 }
    }

    /// False for a secret that is deleted, or that another region has taken over.
    func isLivePrimary(_ arn: SecretARN) throws -> Bool {
        let address = SecretAddress(key: SecretKey(account: arn.account, name: arn.name), suffix: arn.suffix)
        guard let record = try store.secrets.record(at: address) else { return false }
        return record.deletion == nil && record.primaryRegion == nil
    }
}
