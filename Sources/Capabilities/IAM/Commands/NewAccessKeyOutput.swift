internal import CommandLine
internal import Crypto
internal import Glibc
internal import Operator

/// Prints a new access key that the node returned as
/// `{"account":"...","access_key_id":"...","secret_access_key":"..."}`.
///
/// The secret is written to standard output as raw bytes and never becomes a `String`.
struct NewAccessKeyOutput {
    private let json: SecretBytes

    init(_ json: SecretBytes) { self.json = json }

    /// - Throws: If the key could not be written to standard output.
    func show(_ format: OutputFormat) throws(CommandFailure) {
        let didWrite =
            switch format {
            case .json: json.withUnsafeBytes { FileHandles.write($0) } && FileHandles.write("\n")
            case .text:
                json.withUnsafeBytes { Self.writeLines($0) }
                    && FileHandles.write("\nThe secret access key is shown this once.\n")
            }
        guard didWrite else {
            throw CommandFailure(
                "the key is made, but cannot be shown (\(String(cString: strerror(errno)))); deactivate it and make another one with "
                    + "'conclave operator account root-key'")
        }
    }

    /// Writes one line for each JSON member, with the values aligned in a column.
    private static func writeLines(_ json: UnsafeRawBufferPointer) -> Bool {
        // Names and values are quoted and contain no quotation marks, so splitting at quotation marks is enough.
        let texts = json.split(separator: UInt8(ascii: "\""), omittingEmptySubsequences: false)
        return stride(from: 1, to: texts.count - 2, by: 4).allSatisfy { position in
            let name = String(decoding: texts[position], as: UTF8.self)
            return FileHandles.write(name + String(repeating: " ", count: max(1, 18 - name.utf8.count)))
                && FileHandles.write(UnsafeRawBufferPointer(rebasing: texts[position + 2])) && FileHandles.write("\n")
        }
    }
}
