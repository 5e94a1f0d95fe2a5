/// How a child process ended.
package enum ProcessExit: Equatable, Sendable, CustomStringConvertible {
    case exited(CInt)
    case signalled(CInt)

    package static let success = exited(0)

    /// Decodes the status of a process that has ended. Its lowest seven bits hold the signal, if any (wait(2)).
    package init(waitStatus status: CInt) {
        self = status & 0x7f == 0 ? .exited(status >> 8 & 0xff) : .signalled(status & 0x7f)
    }

    /// The status as a shell reports it.
    var shellStatus: CInt {
        switch self {
        case .exited(let status): status
        case .signalled(let signal): 128 + signal
        }
    }

    /// Completes a sentence that begins with the program.
    package var description: String {
        switch self {
        case .exited(let status): "ended with status \(status)"
        case .signalled(let signal): "was ended by signal \(signal)"
        }
    }
}
