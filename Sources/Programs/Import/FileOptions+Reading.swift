internal import AWSClient
internal import CommandLine
internal import Crypto

extension ImportCommands.FileOptions {
    /// Reads the file of a subcommand, and prints what it skips. Every format passes ``FileGuard`` here, unless the
    /// user gave `--force`.
    func read(as format: ImportFile.Format, _ parse: (FileReader, SecretBytes) throws(InvalidValue) -> [ImportItem])
        throws(CommandFailure) -> FileContent
    {
        let text = try ImportFile.read(path, format: format, allowsEncrypted: allowEncrypted)
        let fileGuard = FileGuard(
            path: path, format: format, prefix: prefix, allowsEncrypted: allowEncrypted, secret: secret,
            connectionOptions: ConnectionFlags().words)
        let reader = FileReader(fileGuard: fileGuard, isForced: force, skipsPlaceholders: skipPlaceholders)
        do throws(InvalidValue) {
            if !force { try fileGuard.checkFormat(of: text) }
            let items = try parse(reader, text)
            for part in reader.skipped { FileHandles.printToStandardError("Skipped \(part.asOneLine).") }
            return FileContent(items, doubts: reader.doubts, fileGuard: fileGuard)
        } catch { throw ImportFile.refusal(error.reason, path) }
    }
}
