internal import KMS
internal import LMDB
internal import Secrets
internal import State

/// Chooses the key of a rule's replica: the standby's key with the same alias as the primary's key.
extension StateStore {
    /// Returns the name under which a standby looks up its counterpart of a customer's key.
    ///
    /// For a key without an alias, or of another account, this is the key's ARN. No other region can resolve that, so
    /// the replica waits instead of falling back to the default key.
    ///
    /// - Parameter text: The name that the resource has for the key. It is preferred among several aliases.
    /// - Parameter account: The resource's account.
    func standbyKeyName(
        of key: KeyID, named text: String?, for account: AccountID, in txn: borrowing some Transaction & ~Copyable
    ) throws -> String {
        guard key.account == account else { return key.arn(in: scope) }
        let names = try aliases(of: account, in: txn).filter { $0.key == key }.map(\.name)
        return names.first { text == $0 || text == scope.kmsARN(account: account, $0) } ?? names.first
            ?? key.arn(in: scope)
    }

    /// Returns nil for a secret under the default key.
    func standbyKeyName(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> String? {
        guard record.hasOwnKey, let text = record.kmsKeyID else { return nil }
        guard let name = try? KeyName(text, for: record.account, in: scope), let key = try keyID(name, in: txn) else {
            return text
        }
        return try standbyKeyName(of: key, named: text, for: record.account, in: txn)
    }
}
