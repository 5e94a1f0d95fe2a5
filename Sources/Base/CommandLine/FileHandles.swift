package import Crypto
internal import Encodings
internal import Glibc

/// Writes to standard output and standard error as raw bytes, so that secrets never have to become a `String`.
///
/// All command output goes through here, and any ``ControlCharacters`` in it are escaped.
package enum FileHandles {
    /// Prints text, and exits if the write fails.
    package static func print(_ text: String) {
        if !write(text) { exitAfterWriteFailure() }
    }

    /// Prints a node's answer followed by a newline, and exits if the write fails. An answer with a key or a token goes
    /// to ``printCredential(_:exactly:)`` instead.
    package static func print(_ answer: SecretBytes) {
        if !answer.withUnsafeBytes({ write($0) }) { exitAfterWriteFailure() }
        print("\n")
    }

    private static func exitAfterWriteFailure() -> Never {
        printToStandardError("Error: the output could not be written: \(String(cString: strerror(errno)))")
        exit(1)
    }

    /// Prints a message for people, wrapped if it goes to a terminal, and without the secret of any token.
    package static func printToStandardError(_ message: String) {
        _ = write(LineWrapping.wrap(message.redactingTokens, to: LineWrapping.errorWidth) + "\n", to: STDERR_FILENO)
    }

    /// - Returns: Whether everything was written; if not, `errno` has the reason.
    package static func write(_ text: String, to descriptor: CInt = STDOUT_FILENO) -> Bool {
        ProgressLine.erase()
        var text = text
        return text.withUTF8 { write(UnsafeRawBufferPointer($0), to: descriptor) }
    }

    package static func write(_ bytes: UnsafeRawBufferPointer, to descriptor: CInt = STDOUT_FILENO) -> Bool {
        var rest = bytes
        while let (range, escape) = ControlCharacters.firstEscape(in: rest) {
            let plainPrefix = UnsafeRawBufferPointer(rebasing: rest[..<range.lowerBound])
            guard writeUnescaped(plainPrefix, to: descriptor), write(escape, to: descriptor) else { return false }
            rest = UnsafeRawBufferPointer(rebasing: rest[range.upperBound...])
        }
        return writeUnescaped(rest, to: descriptor)
    }

    /// Writes without escaping, for files that programs read.
    package static func writeUnescaped(_ bytes: UnsafeRawBufferPointer, to descriptor: CInt) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = Glibc.write(descriptor, UnsafeRawBufferPointer(rebasing: rest).baseAddress, rest.count)
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }
}
