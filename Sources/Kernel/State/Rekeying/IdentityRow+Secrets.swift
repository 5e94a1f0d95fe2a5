import FoundationEssentials

/// The only part of the identities' JSON that the state understands: where a user's row holds its secret access keys.
extension ChangeIdentities.Row {
    private struct User: Decodable {
        struct AccessKey: Decodable {
            let id: String
            let wrappedSecret: Data
        }

        let accessKeys: [AccessKey]?
    }

    /// The first key byte of user rows.
    private static let userKind: UInt8 = 2

    private func accessKeys() throws(StoreError) -> [User.AccessKey] {
        guard key.first == Self.userKind, let content else { return [] }
        do { return try JSONDecoder().decode(User.self, from: Data(content)).accessKeys ?? [] } catch {
            throw .corrupted(table: "identities")
        }
    }

    /// The row's wrapped secret access keys; empty if the row cannot be decoded.
    package var wrappedSecrets: [[UInt8]] { ((try? accessKeys()) ?? []).map { [UInt8]($0.wrappedSecret) } }

    /// Replaces the Base64 text of each wrapped secret and no other byte, so that the result does not depend on a JSON
    /// encoder.
    mutating func replaceSecrets(_ transform: (_ id: String, _ wrapped: [UInt8]) throws -> [UInt8]) throws {
        for key in try accessKeys() {
            let oldBase64 = [UInt8](key.wrappedSecret.base64EncodedData())
            guard let range = content?.firstRange(of: oldBase64) else {
                throw StoreError.corrupted(table: "identities")
            }
            content?.replaceSubrange(
                range, with: Data(try transform(key.id, [UInt8](key.wrappedSecret))).base64EncodedData())
        }
    }
}
