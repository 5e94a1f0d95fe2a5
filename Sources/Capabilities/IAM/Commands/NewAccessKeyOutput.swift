internal import CommandLine
internal import Crypto
internal import Operator

/// Prints a new access key that the node returned as
/// `{"account":"...","access_key_id":"...","secret_access_key":"..."}`.
///
/// The secret is written to standard output as raw bytes and never becomes a `String`.
struct NewAccessKeyOutput {
    private let json: SecretBytes

    /// Creates the key, unless it could not be printed safely.
    init(creating create: () throws -> SecretBytes) throws {
        try FileHandles.makeOutputPrivate()
        json = try create()
    }

    /// - Throws: If the key could not be written to standard output.
    func show(_ format: OutputFormat) throws(CommandFailure) {
        let text =
            format == .json
            ? SecretBytes("", json, "\n") : SecretBytes("", lines, "\nThe secret access key is shown this once.\n")
        do { try FileHandles.printCredential(text) } catch {
            throw CommandFailure(
                "the key is made, but cannot be shown (\(error)); deactivate it and make another one with "
                    + "'conclave operator account root-key'")
        }
    }

    /// One line for each JSON member, with the values aligned in a column.
    private var lines: SecretBytes {
        json.withUnsafeBytes { json in
            // Names and values are quoted and contain no quotation marks, so splitting at quotation marks is enough.
            let texts = json.split(separator: UInt8(ascii: "\""), omittingEmptySubsequences: false)
            let lines = stride(from: 1, to: texts.count - 2, by: 4).map { position in
                let name = String(decoding: texts[position], as: UTF8.self)
                return SecretBytes(
                    name + String(repeating: " ", count: max(1, 18 - name.utf8.count)),
                    SecretBytes(copying: UnsafeRawBufferPointer(rebasing: texts[position + 2])), "\n")
            }
            return SecretBytes(joining: lines)
        }
    }
}
