internal import CLinux
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Processes

/// The user's program, with its arguments and the variables that it inherits.
struct UserProgram: Sendable {
    /// The reason that the system could not start the program.
    struct Failure: Error, CustomStringConvertible {
        let name: String
        let code: CInt

        var description: String {
            let cause = code == ENOENT ? Interpreter.problem(of: name) : nil
            let isShellCommand = code == ENOENT && cause == nil && name.contains { $0 == " " || $0 == "=" }
            return "cannot run '\(name.asOneLine)': \(cause ?? String(cString: strerror(code)))"
                + (isShellCommand ? "; for a shell command, write -- sh -c 'COMMAND'" : "")
        }
        /// The exit status that a shell would report.
        var status: CInt { code == ENOENT ? 127 : 126 }
    }

    private typealias CStringArray = UnsafePointer<UnsafeMutablePointer<CChar>?>?

    /// Linux's limit for all arguments and variables together: a quarter of the stack size, and at most 6 MiB
    /// (execve(2)).
    private static let byteCountMax = min(sysconf(CInt(_SC_ARG_MAX)), 6 << 20)
    /// Linux's limit for a single argument or variable.
    private static let entryByteCountMax = 32 * sysconf(CInt(_SC_PAGESIZE))

    /// The program and its arguments, which are the last arguments of this process's own command line.
    let commandLine: [String]
    let inheritedNames: Set<String>
    /// Arguments that go between the program's name and the user's arguments.
    var insertedArguments: [String] = []

    init(_ commandLine: [String], hiding hiddenNames: Set<String>) {
        var names: Set<String> = []
        _ = EnvironmentVariables.entries { names.insert($0).inserted }
        self.commandLine = commandLine
        inheritedNames = names.subtracting(hiddenNames)
    }

    /// Checks the system's size limits before the program is started, so that a restart does not stop a working program
    /// only to fail.
    func checkSize(of variables: SecretVariables) throws(ClientFailure) {
        let sizes = variables.values.map { (name: $0.key, count: "\($0.key)=\0".utf8.count + $0.value.count) }
        guard let largest = sizes.max(by: { ($0.count, $0.name) < ($1.count, $1.name) }) else { return }
        let advice = "put large values into files with 'conclave agent'"
        guard largest.count <= Self.entryByteCountMax else {
            throw ClientFailure(
                "\(largest.name) is too large for the environment, where a variable has \(Self.entryByteCountMax) bytes; \(advice)"
            )
        }
        let inheritedSizes = inheritedEntries(notOverriddenBy: variables).compactMap { $0.map { strlen($0) + 1 } }
        let counts = sizes.map(\.count) + commandLine.map { $0.utf8.count + 1 } + inheritedSizes
        // The system adds a pointer for each entry, and the program's path, which counts twice for a script.
        let total = counts.reduce(0, +) + counts.count * MemoryLayout<UnsafeRawPointer>.size + 2 * Int(PATH_MAX)
        guard total <= Self.byteCountMax else {
            let sizeDetails = "\(total) of \(Self.byteCountMax) bytes; the largest is \(largest.name)"
            throw ClientFailure("the secrets are too large for the environment (\(sizeDetails)); \(advice)")
        }
    }

    /// Replaces this process with the program.
    func replaceProcess(with variables: SecretVariables) -> Failure {
        Failure(name: commandLine[0], code: withExecArguments(variables, linux_become))
    }

    /// Starts the program as a child, which is killed when the calling thread exits.
    ///
    /// - Parameter pipes: Replacements for standard output and standard error, by descriptor.
    func start(with variables: SecretVariables, pipes: [CInt: OwnedDescriptor], notifySocket: String?) throws(Failure)
        -> pid_t
    {
        defer { withExtendedLifetime(pipes) {} }
        let output = pipes[STDOUT_FILENO]?.rawValue ?? STDOUT_FILENO
        let errorOutput = pipes[STDERR_FILENO]?.rawValue ?? STDERR_FILENO
        var process: pid_t = 0
        let code = withExecArguments(variables) { linux_launch($0, $1, output, errorOutput, notifySocket, &process) }
        guard code == 0 else { throw Failure(name: commandLine[0], code: code) }
        return process
    }

    /// Returns the values of all variables that the program gets.
    func values(with variables: SecretVariables) -> [SecretBytes] {
        inheritedNames.subtracting(variables.obsoleteInheritedNames).filter { variables.values[$0] == nil }
            .compactMap(EnvironmentVariables.secret) + variables.values.values
    }

    private func inheritedEntries(notOverriddenBy variables: SecretVariables) -> [UnsafeMutablePointer<CChar>?] {
        let obsoleteNames = variables.obsoleteInheritedNames
        return EnvironmentVariables.entries {
            inheritedNames.contains($0) && variables.values[$0] == nil && !obsoleteNames.contains($0)
        }
    }

    private func withExecArguments(
        _ variables: SecretVariables, _ body: (_ arguments: CStringArray, _ environment: CStringArray) -> CInt
    ) -> CInt {
        // Arguments need not be UTF-8, so their bytes are taken from `argv`.
        let given = UnsafeBufferPointer(start: CommandLine.unsafeArgv, count: Int(CommandLine.argc)).suffix(
            commandLine.count)
        let inserted: [UnsafeMutablePointer<CChar>?] = insertedArguments.map { strdup($0) }
        defer { for argument in inserted { free(argument) } }
        var arguments = Array(given)
        arguments.insert(contentsOf: inserted, at: 1)
        let entries = variables.values.sorted { $0.key < $1.key }.map { SecretBytes("\($0.key)=", $0.value, "\0") }
        // The bytes stay in place while `entries` lives, and the system only copies them.
        let pointers = entries.map {
            $0.withUnsafeBytes { UnsafeMutablePointer(mutating: $0.baseAddress?.assumingMemoryBound(to: CChar.self)) }
        }
        return withExtendedLifetime(entries) {
            body(arguments + [nil], inheritedEntries(notOverriddenBy: variables) + pointers + [nil])
        }
    }
}
