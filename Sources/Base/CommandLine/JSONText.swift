package import Crypto
internal import FoundationEssentials

/// The output of `--format json`: a single line with sorted, snake-case keys.
package enum JSONText {
    package static func bytes(_ value: some Encodable) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.keyEncodingStrategy = .convertToSnakeCase
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Encoding numbers and strings cannot fail.
        return (try? encoder.encode(value)).map { [UInt8]($0) } ?? []
    }

    /// Reads what ``bytes(_:)`` wrote.
    package static func value<Value: Decodable>(_ type: Value.Type, from json: SecretBytes) throws -> Value {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try decoder.decode(type, from: json.withUnsafeBytes { Data($0) })
    }

    package static func line(_ value: some Encodable) -> String { String(decoding: bytes(value), as: UTF8.self) + "\n" }
}
