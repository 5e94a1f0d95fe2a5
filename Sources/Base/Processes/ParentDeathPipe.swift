package import CLinux
package import CommandLine
internal import Glibc

/// Terminates a child process when this process exits for any reason.
///
/// The child gets the read end of a pipe as its standard input, and never reads from it. This process holds the write
/// end. When that closes, the kernel signals the child.
package final class ParentDeathPipe: Sendable {
    /// The child's standard input. ``bind(_:)`` closes it in this process.
    package let input: CInt
    private let writeEnd: CInt

    package init() throws(CommandFailure) {
        var ends: [CInt] = [0, 0]
        guard pipe(&ends) == 0 else {
            throw CommandFailure("cannot make a pipe: \(String(cString: strerror(errno)))")
        }
        input = ends[0]
        writeEnd = ends[1]
    }

    /// - Parameter process: A child that was started with ``input`` as its standard input.
    package func bind(_ process: pid_t) {
        linux_signal_when_closed(input, process, SIGTERM)
        close(input)
    }

    deinit { close(writeEnd) }
}
