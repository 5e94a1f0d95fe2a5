internal import CommandLine
internal import Glibc

/// The file in which `conclave secret watch` saves its cursor between runs.
struct CursorFile: Sendable {
    private static let cursorByteCountMax = 256

    let path: String

    init(path: String) throws(CommandFailure) {
        self.path = try RawSetting(text: path, origin: "--cursor-file").parse(SettingParser.path)
    }

    /// - Returns: Nil if the file is missing or empty.
    /// - Throws: If the file is not a cursor file, so that ``write(_:)`` does not overwrite it.
    func read() throws(CommandFailure) -> String? {
        var status = stat()
        if lstat(path, &status) != 0 {
            guard errno == ENOENT else {
                throw CommandFailure("cannot reach '\(path)': \(String(cString: strerror(errno)))")
            }
            return nil
        }
        guard status.st_mode & S_IFMT == S_IFREG else { throw refusal("is not a regular file") }
        let text = try TextFile.read(path).trimmed
        guard !text.isEmpty else { return nil }
        guard text.isVisibleASCII, text.utf8.count <= Self.cursorByteCountMax else { throw refusal("holds no cursor") }
        return text
    }

    func write(_ cursor: String) throws(CommandFailure) { try TextFile.write(cursor + "\n", to: path) }

    private func refusal(_ reason: String) -> CommandFailure {
        CommandFailure("'\(path)' (--cursor-file) \(reason); name a new file, or one that this command wrote")
    }
}
