internal import CommandLine
internal import Glibc

/// Asks the user at the terminal, also while standard input is a pipe.
enum YesNoQuestion {
    /// - Returns: Nil if nobody can be asked. The end of input counts as no.
    static func ask(_ question: String, default defaultAnswer: Bool) -> Bool? {
        guard let terminal = openTerminal() else { return nil }
        defer { close(terminal) }
        _ = FileHandles.write("\(question) \(defaultAnswer ? "[Y/n]" : "[y/N]") ", to: STDERR_FILENO)
        var line: [UInt8] = []
        var byte: UInt8 = 0
        while byte != UInt8(ascii: "\n") {
            let count = read(terminal, &byte, 1)
            if count == 1 { line.append(byte) } else if count == 0 || errno != EINTR { return false }
        }
        let answer = String(decoding: line.dropLast(), as: UTF8.self).trimmed.lowercased()
        return answer.isEmpty ? defaultAnswer : ["y", "yes"].contains(answer)
    }

    private static func openTerminal() -> CInt? {
        // A background job would be stopped by reading its controlling terminal.
        let isInForeground = tcgetpgrp(STDERR_FILENO) == getpgrp()
        let descriptor =
            isatty(STDIN_FILENO) == 1 ? dup(STDIN_FILENO) : isInForeground ? open("/dev/tty", O_RDONLY | O_CLOEXEC) : -1
        return descriptor >= 0 ? descriptor : nil
    }
}
