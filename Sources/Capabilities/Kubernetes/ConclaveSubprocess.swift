internal import CommandLine
internal import Glibc
internal import Processes

/// Runs a `conclave` command in a child process, as an operator would in the pod.
enum ConclaveSubprocess {
    private static let errorOutputByteCountMax = 2_048

    /// Runs the command. Its standard output is discarded, since `operator init` prints a key.
    ///
    /// - Throws: ``CommandFailure`` with the tail of the command's standard error.
    static func run(_ arguments: [String]) async throws {
        try await runBlocking {
            let devNull = open("/dev/null", O_WRONLY | O_CLOEXEC)
            defer { close(devNull) }
            var pipeEnds: [CInt] = [0, 0]
            guard devNull >= 0, pipe(&pipeEnds) == 0 else {
                throw CommandFailure(description: "cannot open a file: \(String(cString: strerror(errno)))")
            }
            defer { close(pipeEnds[0]) }
            let process: pid_t
            do {
                defer { close(pipeEnds[1]) }
                process = try ChildProcess.startConclave(
                    arguments, variables: Set(EnvironmentVariables.names), output: devNull, error: pipeEnds[1])
            }
            let errorOutput = readTail(of: pipeEnds[0])
            var status: CInt = 0
            while waitpid(process, &status, 0) < 0, errno == EINTR {}
            guard status != 0 else { return }
            let name = arguments.prefix { !$0.hasPrefix("-") }.joined(separator: " ")
            throw CommandFailure(
                description: "'conclave \(name)' failed" + (errorOutput.isEmpty ? "" : ": \(errorOutput)"))
        }
    }

    private static func readTail(of descriptor: CInt) -> String {
        var text = [UInt8]()
        var chunk = [UInt8](repeating: 0, count: errorOutputByteCountMax)
        while case let count = read(descriptor, &chunk, errorOutputByteCountMax), count != 0 {
            if count > 0 {
                text = (text + chunk[..<count]).suffix(errorOutputByteCountMax)
            } else if errno != EINTR {
                break
            }
        }
        return String(decoding: text, as: UTF8.self).split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }
}
