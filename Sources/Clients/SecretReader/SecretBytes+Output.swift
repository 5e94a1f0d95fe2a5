package import CommandLine
package import Crypto
internal import Glibc

extension SecretBytes {
    /// Writes the exact bytes to standard output. Only a terminal gets control characters escaped.
    package func writeToStandardOutput() throws(CommandFailure) {
        let isWritten = withUnsafeBytes {
            isatty(STDOUT_FILENO) == 1 ? FileHandles.write($0) : FileHandles.writeUnescaped($0, to: STDOUT_FILENO)
        }
        guard isWritten else { throw CommandFailure(attempt: "write the output") }
    }
}
