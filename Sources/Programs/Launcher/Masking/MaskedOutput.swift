internal import CommandLine
internal import Crypto
internal import Glibc
internal import Logging
internal import Processes
internal import Threads

/// The program's standard output and standard error under `--mask`. Each start of the program gets new pipes.
struct MaskedOutput {
    private let logger: Logger
    private var relays: [(relay: OutputRelay, thread: WorkerThread)] = []
    private var variables: SecretVariables?
    /// Oldest first.
    private var replacedValues: ArraySlice<NamedValue> = []
    /// Whether a write has failed, which the program cannot know.
    private(set) var hasLostOutput = false

    init(logger: Logger) { self.logger = logger }

    /// Returns the pipes for the program by the descriptors that they replace. Release them once it has started.
    mutating func open(masking newVariables: SecretVariables) throws(CommandFailure) -> [CInt: OwnedDescriptor] {
        replaceVariables(with: newVariables)
        let secrets = newVariables.maskedValues.compactMapValues(\.first)
        if let warning = MaskPatterns.warning(for: secrets) { logger.warning("\(warning)") }
        let values = Array(newVariables.maskedValues.values.joined()) + replacedValues
        let matcher = PatternMatcher(values.flatMap(MaskPatterns.patterns))
        var pipes: [CInt: OwnedDescriptor] = [:]
        for descriptors in Self.destinations {
            let relay = OutputRelay(to: descriptors[0], logger: logger)
            let (pipe, thread) = try relay.start(masking: matcher)
            relays.append((relay, thread))
            for descriptor in descriptors { pipes[descriptor] = pipe }
        }
        return pipes
    }

    /// Reports that the program has exited, and returns whether all of its output is written.
    mutating func drain() -> Bool {
        let outcomes = relays.map { $0.relay.drain() }
        guard !outcomes.contains(nil) else { return false }
        if outcomes.contains(.writeFailed) { hasLostOutput = true }
        for (_, thread) in relays { thread.join() }
        relays = []
        return true
    }

    private mutating func replaceVariables(with newVariables: SecretVariables) {
        if let variables {
            replacedValues += variables.names(differingIn: newVariables).flatMap { variables.maskedValues[$0] ?? [] }
        }
        var byteCount = replacedValues.reduce(0) { $0 + $1.value.count }
        while byteCount > RunLimits.replacedByteCountMax { byteCount -= replacedValues.removeFirst().value.count }
        variables = newVariables
    }

    /// The inherited output descriptors, grouped by file. Sharing a pipe keeps the order of writes under `2>&1`.
    private static var destinations: [[CInt]] {
        // A descriptor with close-on-exec was closed at the start, and this process has reused its number.
        let inherited = [STDOUT_FILENO, STDERR_FILENO].filter { fcntl($0, F_GETFD) == 0 }
        let groups = Dictionary(grouping: inherited) { descriptor in
            var status = stat()
            fstat(descriptor, &status)
            return [UInt64(status.st_dev), UInt64(status.st_ino)]
        }
        return Array(groups.values)
    }
}
