package import AWSClient
package import CommandLine
package import Crypto
internal import Encodings
internal import JSON
internal import NIOCore
internal import SecretReader

/// Writes the files of `conclave secret export`, which the import reads back unchanged.
package enum ExportFile {
    /// Bash evaluates what is assigned to these as arithmetic, even if it is quoted, and so runs `a[$(command)]`.
    private static let bashIntegerVariables: Set = [
        "BASHPID", "HISTCMD", "MAILCHECK", "OPTIND", "RANDOM", "SECONDS", "SRANDOM",
    ]

    /// Returns a line of a `.env` file from which bash, Compose, Node.js, python-dotenv and the import all read this
    /// value. They share no escape sequence, so the value must fit between one kind of quotes as it is.
    package static func environmentLine(name: String, value: FetchedSecretValue) throws(InvalidValue) -> SecretBytes {
        guard VariableName.isValid(name) else {
            throw InvalidValue("is not a variable's name, which has only letters, digits and '_', and no leading digit")
        }
        guard !bashIntegerVariables.contains(name) else {
            throw InvalidValue("is a special variable of bash, which could run its value as a command")
        }
        guard value.isText else { throw InvalidValue("is binary") }
        let quote = try value.bytes.withUnsafeBytes(quote(for:)).get()
        return SecretBytes("\(name)=\(quote)", value.bytes, "\(quote)\n")
    }

    private static func quote(for bytes: UnsafeRawBufferPointer) -> Result<String, InvalidValue> {
        func contains(_ texts: String...) -> Bool { texts.contains { bytes[...].position(of: $0) != nil } }
        if contains("\0", "\r") { return .failure(InvalidValue("has a carriage return or a NUL byte")) }
        guard !contains("'") else {
            return contains("\"", "$", "`", "\\")
                ? .failure(InvalidValue(#"has ' together with one of " $ ` \"#)) : .success("\"")
        }
        // python-dotenv interprets these even between single quotes.
        if contains("${") { return .failure(InvalidValue("has ${")) }
        if contains(#"\\"#) || bytes.last == UInt8(ascii: "\\") {
            return .failure(InvalidValue("has two backslashes in a row, or ends with one"))
        }
        return .success("'")
    }

    /// Returns a JSON object with one member on each line.
    ///
    /// - Parameter members: Each value is JSON text.
    package static func jsonObject(_ members: [(name: String, json: SecretBytes)]) -> SecretBytes {
        let lines = members.enumerated().map { index, member in
            SecretBytes(
                (index == 0 ? "\n  " : ",\n  ") + JSONValue.string(member.name).serialized.unwipedString + ": ",
                member.json, "")
        }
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
    package static func importWarning(for text: SecretBytes, isJSON: Bool) -> String? {
        guard text.count <= ImportFile.byteCountMax else {
            return "'conclave import' takes at most \(ImportFile.byteCountMax) bytes; export smaller folders for it"
        }
        let fileGuard = FileGuard(path: isJSON ? "export.json" : "export.env", format: isJSON ? .json : .env)
        let items =
            isJSON
            ? (try? JSONSecrets.read(text)) ?? []
            : EnvironmentReader.read(text).map { ImportItem($0, prefix: "", allowsEncrypted: false) }
        let looksEncrypted =
            items.contains { (try? $0.secret.get()) == nil }
            || text.withUnsafeBytes { EncryptedText.encryptionError(forFile: $0, format: fileGuard.format) } != nil
        var flags = looksEncrypted ? ["--allow-encrypted"] : []
        do throws(InvalidValue) {
            try fileGuard.checkFormat(of: text)
            try fileGuard.checkReferences(in: items)
        } catch { flags.append("--force") }
        guard !flags.isEmpty else { return nil }
        return "the file looks like ciphertext, references or another tool's export, so 'conclave import' needs "
            + flags.joined(separator: " and ")
    }
}

extension SecretBytes {
    package convenience init(joining pieces: [SecretBytes]) {
        self.init(count: pieces.reduce(0) { $0 + $1.count }) { output in
            var cursor = ByteCursor(output)
            for piece in pieces { piece.withUnsafeBytes { cursor.append($0) } }
        }
    }
}
