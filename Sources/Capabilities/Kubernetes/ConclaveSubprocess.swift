internal import CommandLine
internal import Crypto
internal import Glibc
internal import Processes

/// Runs a `conclave` command in a child process, as an operator would in the pod.
enum ConclaveSubprocess {
    private static let outputByteCountMax = 16 << 20
    private static let errorOutputByteCountMax = 2_048

    /// Runs the command.
    ///
    /// - Parameter capturesOutput: If false, standard output is discarded, since `operator init` prints a key.
    /// - Returns: The command's standard error, mixed with its standard output if that is captured.
    /// - Throws: ``CommandFailure`` with the tail of that text.
    @discardableResult
    static func run(_ arguments: [String], capturesOutput: Bool = false) async throws -> String {
        try await runBlocking {
            let devNull = try OwnedDescriptor(open("/dev/null", O_WRONLY | O_CLOEXEC))
            let (process, reader) = try ChildProcess.startWithPipe { pipe in
                try ChildProcess.startConclave(
                    arguments, variables: Set(EnvironmentVariables.names),
                    output: capturesOutput ? pipe : devNull.rawValue, error: pipe)
            }
            defer { withExtendedLifetime((devNull, reader)) {} }
            let output = try SecretBytes.readAll(from: reader.rawValue, byteCountMax: outputByteCountMax).unwipedString
            guard ChildProcess.wait(for: process) != .success else { return output }
            let errorOutput = String(decoding: output.utf8.suffix(errorOutputByteCountMax), as: UTF8.self)
                .split(whereSeparator: \.isWhitespace).joined(separator: " ")
            let name = arguments.prefix { !$0.hasPrefix("-") }.joined(separator: " ")
            throw CommandFailure("'conclave \(name)' failed" + (errorOutput.isEmpty ? "" : ": \(errorOutput)"))
        }
    }
}
