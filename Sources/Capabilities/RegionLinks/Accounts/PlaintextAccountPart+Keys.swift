internal import ByteCodec
internal import Crypto
internal import Identities
internal import Keyring
internal import Replicas
internal import State

/// Converts between wrapped and plaintext access key secrets. The sender unwraps them with its keyring, and the
/// receiver wraps them with its own before they reach its log.
extension PlaintextAccountPart {
    init(_ part: AccountPart, of account: AccountID, _ keyring: Keyring) throws {
        func unwrap(_ wrapped: [UInt8], _ id: String) throws -> SecretBytes {
            try keyring.unwrapCredential(wrapped.span.bytes, accessKeyID: id, account: account.description)
        }
        let rows = try part.rows.map { row in
            var secrets: [SecretBytes] = []
            let content = try row.content.map { content in
                try SharedRow.replacingSecrets(key: row.key, content: content) { id, wrapped in
                    secrets.append(try unwrap(wrapped, id))
                    return []
                }
            }
            return Row(key: row.key, content: content, secrets: secrets)
        }
        let rootKeys = try part.rootKeys.map {
            RootKey(id: $0.id, isActive: $0.isActive, secret: try unwrap($0.wrappedSecret, $0.id))
        }
        self.init(isFirst: part.isFirst, isLast: part.isLast, rows: rows, rootKeys: rootKeys, version: part.version)
    }

    func wrapped(for account: AccountID, _ keyring: Keyring) throws -> AccountPart {
        func wrap(_ secret: SecretBytes, _ id: String) -> [UInt8] {
            keyring.wrapCredential(secret, accessKeyID: id, account: account.description)
        }
        let rows = try rows.map { row in
            var secrets = row.secrets[...]
            let content = try row.content.map { content in
                try SharedRow.replacingSecrets(key: row.key, content: content) { id, _ in
                    guard let secret = secrets.popFirst() else { throw DecodingFailure.truncated }
                    return wrap(secret, id)
                }
            }
            return ChangeIdentities.Row(key: row.key, content: content)
        }
        let rootKeys = rootKeys.map {
            PutAccessKey(id: $0.id, wrappedSecret: wrap($0.secret, $0.id), isActive: $0.isActive)
        }
        return AccountPart(isFirst: isFirst, isLast: isLast, rows: rows, rootKeys: rootKeys, version: version)
    }
}
