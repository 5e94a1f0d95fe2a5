/// An account as shown to the cluster's operator.
package struct AccountOverview: Codable, Equatable, Sendable {
    package enum State: String, Codable, Sendable {
        case open
        /// All calls from the account are refused.
        case disabled
    }

    package struct RootKey: Codable, Equatable, Sendable {
        private enum CodingKeys: String, CodingKey {
            // Spelled "Id" because the snake-case coders convert `access_key_id` to `accessKeyId`.
            case id = "accessKeyId"
            case isActive = "active"
            case createdAt
        }

        package let id: String
        package let isActive: Bool
        /// In seconds since 1970.
        package let createdAt: Int64
    }

    /// The 12-digit account number.
    package let account: String
    package let alias: String?
    package let state: State
    /// Sorted oldest first.
    package let rootKeys: [RootKey]
}
