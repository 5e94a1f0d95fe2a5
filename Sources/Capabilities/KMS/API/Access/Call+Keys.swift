package import API
internal import Access
internal import AuditRecords
internal import Encodings
internal import Policies
package import State

/// Helpers for looking up and changing KMS keys during a call.
extension Call {
    /// Looks up a key without authorizing access to it.
    package func key(named text: String, in defaultAccount: AccountID) throws(APIError) -> LoadedKey {
        let name = try keyName(text, in: defaultAccount)
        guard let key = try services.keys.key(name) else { throw APIError(key: name.notFound(in: services.scope)) }
        return key
    }

    package func keyName(_ text: String, in defaultAccount: AccountID? = nil) throws(APIError) -> KeyName {
        do { return try KeyName(text, for: defaultAccount ?? account, in: services.scope) } catch {
            if let failover, ARN(text)?.region == failover.region.name { throw failover.foreignKeyRefusal }
            throw APIError(key: error)
        }
    }

    package func keyCheck(_ key: LoadedKey, _ use: KeyUse) throws(APIError) -> KeyCheck<Call> {
        KeyCheck(self, try services.authorizer.permissions(of: self), key, use)
    }

    package func record(key: KeyName) { state.audit?.add { $0.add(key: key, in: services.scope) } }

    // MARK: Changes

    /// Proposes changes that were computed from `key` and from later reads of its account. They are rejected if the
    /// account has changed since `key` was read.
    func propose(
        _ changes: [KeyChange], of key: LoadedKey, answer: ClosureOutput = ClosureOutput { _ in }
    ) throws(APIError) -> Reply<ClosureOutput> {
        let command = ChangeKeys(
            basis: key.basis, changes: changes,
            lowDiskExemption: changes.count == 1 ? key.record.revocation(by: changes[0]) : nil)
        return try services.changeQueue.propose(.changeKeys(command), in: key.id.account, self).map {
            outcome throws(APIError) in
            if case .failed(let failure) = outcome { throw APIError(failure) }
            return answer
        }
    }

    func proposeEdit(
        _ key: LoadedKey, answer: ClosureOutput = ClosureOutput { _ in }, _ change: (inout KeyRecord) -> Void
    ) throws(APIError) -> Reply<ClosureOutput> {
        var record = key.record
        change(&record)
        return try propose([.key(record)], of: key, answer: answer)
    }
}

extension KeyName {
    package var aliasName: String? { if case .alias(_, let name) = self { name } else { nil } }
}
