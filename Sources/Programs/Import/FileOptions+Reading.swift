internal import AWSClient
internal import CommandLine
internal import Crypto

extension ImportCommands.FileOptions {
    /// Reads the file of a subcommand, and prints its warnings. Every format passes ``FileGuard`` here, unless the user
    /// gave `--force`.
    func read<Content>(as format: ImportFile.Format, _ parse: (FileReader, SecretBytes) throws(InvalidValue) -> Content)
        throws(CommandFailure) -> Content
    {
        let text = try ImportFile.read(path, format: format, allowsEncrypted: allowEncrypted)
        let fileGuard = FileGuard(
            path: path, format: format, prefix: prefix, allowsEncrypted: allowEncrypted, secret: secret,
            connectionOptions: ConnectionFlags().words)
        let reader = FileReader(fileGuard: fileGuard, isForced: force, skipsPlaceholders: skipPlaceholders)
        do throws(InvalidValue) {
            if !force { try fileGuard.checkFormat(of: text) }
            let content = try parse(reader, text)
            for line in reader.warnings.lines { FileHandles.printToStandardError(line) }
            ImportCommands.warnOfMissingSlash(in: prefix)
            return content
        } catch { throw ImportFile.refusal(error.reason, path) }
    }
}
