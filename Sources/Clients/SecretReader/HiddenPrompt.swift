internal import CommandLine
package import Crypto
internal import Glibc

/// Reads one line from the terminal without echoing it.
///
/// It handles the keys itself, because the terminal's line mode would truncate a line at 4,095 bytes and its Ctrl-C
/// would leave echo turned off.
package enum HiddenPrompt {
    private enum Key {
        static let interrupt: UInt8 = 0x03
        static let endOfInput: UInt8 = 0x04
        static let backspace: UInt8 = 0x08
        static let eraseLine: UInt8 = 0x15
        static let delete: UInt8 = 0x7F
    }

    /// Input that follows Enter within this time is treated as part of a paste.
    private static let pasteMilliseconds: CInt = 100

    package static func ask(_ question: String) throws -> SecretBytes {
        var originalSettings = termios()
        guard tcgetattr(STDIN_FILENO, &originalSettings) == 0 else {
            throw CommandFailure(attempt: "read the terminal's settings")
        }
        var rawSettings = originalSettings
        cfmakeraw(&rawSettings)
        rawSettings.c_oflag = originalSettings.c_oflag
        guard tcsetattr(STDIN_FILENO, TCSANOW, &rawSettings) == 0 else {
            throw CommandFailure(attempt: "hide the input")
        }
        defer {
            tcsetattr(STDIN_FILENO, TCSAFLUSH, &originalSettings)
            FileHandles.printToStandardError("")
        }
        _ = FileHandles.write(question, to: STDERR_FILENO)
        let lineResult = Result { try readLine() }
        // Discard even after a failure: the rest of a paste must not reach the shell.
        let hasMoreLines = discardPaste()
        let value = try lineResult.get()
        guard !hasMoreLines else {
            throw CommandFailure("the prompt takes one line; give a longer value through a pipe")
        }
        return value
    }

    private static func readLine() throws -> SecretBytes {
        var count = 0
        let buffer = try SecretBytes(count: ValueInput.byteCountMax) { buffer in
            while true {
                switch nextByte() {
                case UInt8(ascii: "\r")?, UInt8(ascii: "\n")?, Key.endOfInput?: return
                case Key.interrupt?, nil: throw CommandFailure("the input was cancelled")
                case Key.eraseLine?: count = 0
                case Key.backspace?, Key.delete?: count = buffer[..<count].lastIndex { !UTF8.isContinuation($0) } ?? 0
                case let byte? where byte < 0x20 && byte != UInt8(ascii: "\t"):
                    throw CommandFailure("the prompt takes no arrow or control keys; try again")
                case let byte?:
                    guard count < buffer.count else { throw ValueInput.tooLongError }
                    buffer[count] = byte
                    count += 1
                }
            }
        }
        return buffer.prefix(count)
    }

    /// - Returns: Whether the discarded input contained anything but line breaks.
    private static func discardPaste() -> Bool {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        var hasText = false
        while poll(&input, 1, pasteMilliseconds) > 0, let byte = nextByte() {
            hasText = hasText || !"\r\n".utf8.contains(byte)
        }
        return hasText
    }

    /// Returns nil if the terminal is gone.
    private static func nextByte() -> UInt8? {
        var byte: UInt8 = 0
        while true {
            let count = read(STDIN_FILENO, &byte, 1)
            if count >= 0 || errno != EINTR { return count == 1 ? byte : nil }
        }
    }
}
