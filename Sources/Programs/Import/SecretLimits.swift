internal import Encodings

/// The limits that AWS documents for one secret in Secrets Manager. A dry run uses them to predict what a cluster would
/// reject.
enum SecretLimits {
    static let tagsMax = 50
    /// The maximum number of custom staging labels across all versions.
    static let labelsMax = 20

    static func isValidName(_ text: String) -> Bool {
        (1...512).contains(text.utf8.count)
            && text.utf8.allSatisfy { $0.isASCIIAlphanumeric || "-/_+=.@!".utf8.contains($0) }
    }
}
