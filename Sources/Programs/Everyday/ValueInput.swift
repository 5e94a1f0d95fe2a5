internal import AWSClient
internal import Crypto
internal import JSON
internal import SecretReader

extension ValueInput {
    /// Characters that need no quoting in a shell, a URL or a configuration file.
    private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)

    static func generate(length: Int) -> SecretBytes {
        SecretBytes(count: length) { for index in $0.indices { $0[index] = alphabet[.random(in: alphabet.indices)] } }
    }
}

extension SecretBytes {
    var endsWithLineBreak: Bool { withUnsafeBytes { $0.last == UInt8(ascii: "\n") } }
}

extension JSONWriter {
    /// Writes the value and its version ID, which makes the request idempotent.
    mutating func members(of value: FetchedSecretValue, version: String) {
        member("ClientRequestToken", version)
        if value.isText {
            member("SecretString", secretText: value.bytes)
        } else {
            member("SecretBinary", base64: value.bytes)
        }
    }
}
