internal import CommandLine
internal import Crypto

/// Reads the file of a subcommand. Every format passes ``FileGuard`` here, unless the user gave `--force`.
extension ImportCommands.FileOptions {
    func source(as format: ImportFile.Format, parse: (SecretBytes) throws(InvalidValue) -> [ImportItem])
        throws(CommandFailure) -> FileImportSource
    {
        try read(as: format) { text, fileGuard throws(InvalidValue) in
            let items = try parse(text)
            try fileGuard?.checkReferences(in: items)
            return FileImportSource(items)
        }
    }

    func readEnvironment(dialect: EnvironmentDialect?, secret: String?) throws(CommandFailure) -> [EnvironmentReader
        .Entry]
    {
        try read(as: .env, secret: secret) { text, fileGuard throws(InvalidValue) in
            let entries = EnvironmentReader.read(text, dialect: dialect, allowsEncrypted: allowEncrypted)
            guard let fileGuard else { return entries }
            try fileGuard.checkReferences(in: entries.map { ImportItem($0, prefix: prefix, allowsEncrypted: true) })
            // A dialect says which tool reads the file, so that it cannot be meant for Java.
            guard dialect == nil else { return entries }
            for warning in try fileGuard.checkIsNotProperties(text, entries: entries) {
                FileHandles.printToStandardError("Warning: " + warning)
            }
            return entries
        }
    }

    private func read<Content>(
        as format: ImportFile.Format, secret: String? = nil,
        _ parse: (SecretBytes, FileGuard?) throws(InvalidValue) -> Content
    ) throws(CommandFailure) -> Content {
        let text = try ImportFile.read(path, format: format, allowsEncrypted: allowEncrypted)
        let fileGuard =
            force
            ? nil
            : FileGuard(
                path: path, format: format, prefix: prefix, allowsEncrypted: allowEncrypted, secret: secret,
                connectionOptions: RunAdvice.connectionOptions(in: CommandLine.arguments))
        do throws(InvalidValue) {
            try fileGuard?.checkFormat(of: text)
            return try parse(text, fileGuard)
        } catch { throw ImportFile.refusal(error.reason, path) }
    }
}
