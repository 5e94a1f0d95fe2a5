package import API
internal import Encodings
internal import KMS

/// The forms of `KmsKeyId` (behaviour 2.4, 3.1, 5): key id, key ARN, alias name, alias ARN. The text is kept and shown as it was given.
package enum KMSKeyID {
    private static let keyCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-_")
    /// KMS API, `CreateAlias`: letters, digits, `/`, `_`, `-`.
    private static let aliasCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "/_-")

    /// Passes the empty text, too, which stands for the default key.
    ///
    /// - Throws: InvalidParameterException for text that names no key: the service's sentence around that of KMS (behaviour 5), without the
    ///   details of the call to KMS, which nobody made.
    package static func check(_ text: String) throws(APIError) {
        if text.isEmpty || isAlias(text[...]) || isKey(text[...]) { return }
        let isARN = text.hasPrefix("arn:")
        guard let arn = ARN(text), arn.partition.hasPrefix("aws"), arn.service == "kms", !arn.region.isEmpty,
            arn.account.utf8.count == 12, arn.account.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }),
            isResource(arn.resource[...])
        else {
            throw APIError(
                .invalidParameter, "The operation failed because of an invalid KMS key: \(isARN ? "Invalid arn \(text)" : "Invalid keyId '\(text)'")")
        }
    }

    /// The text as an ARN. An alias keeps its own.
    ///
    /// - Parameter place: What ARNs of the account's keys begin with.
    package static func arn(of text: String, at place: String) -> String {
        if text.hasPrefix("arn:") { return text }
        return place + (text.isEmpty ? DefaultKey.alias : isAlias(text[...]) ? text : "key/\(text)")
    }

    /// The last field of an ARN: `alias/<name>` or `key/<id>`.
    private static func isResource(_ text: Substring) -> Bool {
        isAlias(text) || text.hasPrefix("key/") && isKey(text.dropFirst("key/".count))
    }

    private static func isAlias(_ text: Substring) -> Bool {
        guard text.hasPrefix("alias/") else { return false }
        let name = text.dropFirst("alias/".count)
        return !name.isEmpty && name.utf8.allSatisfy(aliasCharacters.contains)
    }

    /// A UUID or a multi-Region key's `mrk-...`; other text of those characters is let through: releases without KMS stored it.
    private static func isKey(_ text: Substring) -> Bool { !text.isEmpty && text.utf8.allSatisfy(keyCharacters.contains) }
}
