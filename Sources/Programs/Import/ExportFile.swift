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

    /// Says what the import needs in order to accept this file, if its checks would stop it.
    package static func importWarning(for text: SecretBytes, format: Format, dialect: EnvironmentDialect?) -> String? {
        guard text.count <= ImportFile.byteCountMax else {
            return "'conclave import' takes at most \(ImportFile.byteCountMax) bytes; export smaller folders for it"
        }
        func read(allowsEncrypted: Bool) -> [ImportItem]? {
            switch format {
            case .json: (try? JSONSecrets.read(text, allowsEncrypted: allowsEncrypted)) ?? []
            case .properties: try? PropertiesReader.read(text, allowsEncrypted: allowsEncrypted)
            case .env:
                EnvironmentReader.read(text, dialect: dialect).map {
                    ImportItem($0, prefix: "", allowsEncrypted: allowsEncrypted)
                }
            }
        }
        func isAccepted(_ item: ImportItem) -> Bool { (try? item.secret.get()) != nil }
        guard let items = read(allowsEncrypted: false),
            format == .json || read(allowsEncrypted: true)?.allSatisfy(isAccepted) == true
        else { return "'conclave import' would refuse some of these lines; for it, give --format json" }
        let fileGuard = FileGuard(
            path: "export." + format.rawValue, format: format == .json ? .json : format == .env ? .env : .properties)
        let looksEncrypted =
            !items.allSatisfy(isAccepted)
            || text.withUnsafeBytes { EncryptedText.encryptionError(forFile: $0, format: fileGuard.format) } != nil
        var flags = looksEncrypted ? ["--allow-encrypted"] : []
        do throws(InvalidValue) {
            try fileGuard.checkFormat(of: text)
            try fileGuard.checkReferences(in: items)
            if format == .json, let members = try? JSONSecrets.readObject(text) {
                _ = try PlaceholderFilter(policy: .refuse, fileGuard: fileGuard, warnings: ImportWarnings()).filter(
                    members)
            }
        } catch { flags.append("--force") }
        guard !flags.isEmpty else { return nil }
        return "the file looks like ciphertext, references or another tool's export, so 'conclave import' needs "
            + flags.joined(separator: " and ")
    }
}
