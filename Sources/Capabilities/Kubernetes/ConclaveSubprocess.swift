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
            let devNull = try OwnedDescriptor(open("/dev/null", O_WRONLY | O_CLOEXEC))
            let (process, reader) = try ChildProcess.startWithPipe { pipe in
                try ChildProcess.startConclave(
                    arguments, variables: Set(EnvironmentVariables.names), output: devNull.rawValue, error: pipe)
            }
            defer { withExtendedLifetime((devNull, reader)) {} }
            let errorOutput = readTail(of: reader.rawValue)
            guard ChildProcess.wait(for: process) != .success else { return }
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
