package import AWSClient
internal import ArgumentParser
internal import CommandLine
package import Crypto
internal import Encodings
internal import JSON
internal import NIOCore
internal import SecretReader

/// The formats of `conclave secret export`, which the import reads back unchanged.
package enum ExportFile {
    /// Each raw value is also the format's file extension.
    package enum Format: String, CaseIterable, ExpressibleByArgument, Sendable { case env, json, properties }

    /// Returns a JSON object with one member on each line.
    ///
    /// - Parameter members: The JSON text of each name and value.
    package static func jsonObject(_ members: [SecretBytes]) -> SecretBytes {
        let lines = members.enumerated().map { SecretBytes($0 == 0 ? "\n  " : ",\n  ", $1, "") }
        return SecretBytes("{", SecretBytes(joining: lines), "\n}\n")
    }

    /// Returns the JSON text that stands for a whole secret's value.
    package static func json(of value: FetchedSecretValue) -> SecretBytes {
        guard !value.isText else { return JSONValue.secret(value.bytes).serialized }
        var writer = JSONWriter()
        writer.object { json in
            json.name(JSONSecrets.binaryMember)
            json.base64(value.bytes)
        }
        let buffer = writer.finish()
        defer { JSONWriter.wipe(buffer) }
        return SecretBytes(copying: buffer.readableBytesSpan)
    }
}
