internal import CommandLine
internal import Glibc

/// Diagnoses a script's `#!` line, since execve(2) reports a missing interpreter as if the program itself were missing.
enum Interpreter {
    /// How much of a `#!` line Linux reads.
    private static let lineByteCountMax = 256

    /// - Returns: Nil unless the program exists and its `#!` line is wrong.
    static func problem(of program: String) -> String? {
        let folders = (getenv("PATH").map { String(cString: $0) } ?? "").split(separator: ":")
        let paths = program.contains("/") ? [program] : folders.map { "\($0)/\(program)" }
        guard let line = paths.first(where: { access($0, X_OK) == 0 }).map(firstLine), line.starts(with: "#!".utf8)
        else { return nil }
        if line.last == UInt8(ascii: "\r") { return "its #! line ends with CRLF; save the file with LF line endings" }
        let words = line.dropFirst(2).split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
        guard let name = words.first.map({ String(decoding: $0, as: UTF8.self) }), access(name, F_OK) != 0 else {
            return nil
        }
        return
            "its #! line names the interpreter '\(name.asOneLine)', which does not exist; install it, or correct the line"
    }

    private static func firstLine(of path: String) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: lineByteCountMax)
        let count = read(descriptor, &bytes, lineByteCountMax)
        return Array(bytes.prefix(max(count, 0)).prefix { $0 != UInt8(ascii: "\n") })
    }
}
