internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import JSON
internal import SecretReader

/// Reads a JSON object in which each member is a secret. A string is stored as it is; any other value is stored as its
/// JSON.
enum JSONSecrets {
    /// In a JSON file, an object with only this member stands for a binary value.
    static let binaryMember = "conclave:base64"
    private static let nullError = InvalidValue("is null, and no value")

    static func readObject(_ text: SecretBytes) throws(InvalidValue) -> [JSONMember] {
        guard case .object(let members) = try parse(text) else {
            throw InvalidValue(#"does not hold one JSON object of names and values, like {"prod/db": "..."}"#)
        }
        return members
    }

    private static func binaryValue(_ json: JSONValue) -> Result<FetchedSecretValue, InvalidValue>? {
        guard case .object(let members) = json, members.count == 1, let encoded = json[binaryMember] else { return nil }
        guard case .secret(let text) = encoded, let bytes = Base64.decode(text) else {
            return .failure(InvalidValue("has a member '\(binaryMember)' that is not Base64"))
        }
        return .success(FetchedSecretValue(isText: false, bytes: bytes))
    }

    /// - Returns: A value whose strings are all secret.
    static func parse(_ text: SecretBytes) throws(InvalidValue) -> JSONValue {
        var limits = JSONLimits()
        limits.values = 1_000_000
        // Allow long numbers, since they are passed through verbatim.
        limits.numberBytes = 65_536
        limits.exponentDigits = 65_536
        do throws(JSONError) { return try JSONReader.readSecret(text.bytes, limits: limits) } catch {
            let line = text.withUnsafeBytes { $0.lineNumber(at: error.position) }
            let kind = limits.sentence(for: error) == nil ? "is not valid JSON" : "is more than can be read"
            throw InvalidValue("\(kind): line \(line): \(error.reason.rawValue)")
        }
    }

    /// - Parameter decodesBinary: Whether ``binaryMember`` has its special meaning.
    static func items(_ members: [JSONMember], prefix: String, allowsEncrypted: Bool, decodesBinary: Bool)
        -> [ImportItem]
    {
        members.map { member in
            if decodesBinary, let binary = binaryValue(member.value) {
                return ImportItem(name: prefix + member.name, value: binary)
            }
            if case .null = member.value { return ImportItem(withoutValue: prefix + member.name, nullError) }
            let valueError = allowsEncrypted ? nil : encryptionError(in: member.value)
            return ImportItem(name: prefix + member.name, value: valueError.map { .failure($0) } ?? value(member.value))
        }
    }

    private static func encryptionError(in json: JSONValue) -> InvalidValue? {
        switch json {
        case .secret(let text): text.withUnsafeBytes(EncryptedText.encryptionError(forValue:))
        case .array(let elements): elements.compactMap(encryptionError).first
        case .object(let members): members.compactMap { encryptionError(in: $0.value) }.first
        case .null, .bool, .number, .string: nil
        }
    }

    static func value(_ json: JSONValue) -> Result<FetchedSecretValue, InvalidValue> {
        switch json {
        // Only a `!!binary` value of YAML is not UTF-8.
        case .secret(let text): return .success(FetchedSecretValue(isText: text.isUTF8, bytes: text))
        case .null: return .failure(nullError)
        default: return .success(FetchedSecretValue(isText: true, bytes: json.serialized))
        }
    }
}
