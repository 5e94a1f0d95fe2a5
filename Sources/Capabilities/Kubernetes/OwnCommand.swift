internal import CommandLine
internal import Glibc
internal import Processes

/// A command of this program in a process of its own, as an operator would run it in the pod.
enum OwnCommand {
    private static let complaintByteCountMax = 2_048

    /// Its output is dropped, since `operator init` prints a key.
    ///
    /// - Throws: ``CommandFailure`` with the end of what the command said on standard error.
    static func run(_ arguments: [String]) async throws {
        try await blocking {
            let nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC)
            defer { close(nowhere) }
            var ends: [CInt] = [0, 0]
            guard nowhere >= 0, pipe(&ends) == 0 else { throw CommandFailure(description: "cannot open a file: \(String(cString: strerror(errno)))") }
            defer { close(ends[0]) }
            let process: pid_t
            do {
                defer { close(ends[1]) }
                process = try ChildProcess.startConclave(arguments, variables: Set(Variables.names), output: nowhere, error: ends[1])
            }
            let complaint = lastText(of: ends[0])
            var status: CInt = 0
            while waitpid(process, &status, 0) < 0, errno == EINTR {}
            guard status != 0 else { return }
            let name = arguments.prefix { !$0.hasPrefix("-") }.joined(separator: " ")
            throw CommandFailure(description: "'conclave \(name)' failed" + (complaint.isEmpty ? "" : ": \(complaint)"))
        }
    }

    private static func lastText(of descriptor: CInt) -> String {
        var (text, chunk) = ([UInt8](), [UInt8](repeating: 0, count: complaintByteCountMax))
        while case let count = read(descriptor, &chunk, complaintByteCountMax), count != 0 {
            if count > 0 { text = (text + chunk[..<count]).suffix(complaintByteCountMax) } else if errno != EINTR { break }
        }
        return String(decoding: text, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }
}
