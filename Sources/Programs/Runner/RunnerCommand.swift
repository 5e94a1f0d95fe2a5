internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Files
internal import Logging
internal import NIOCore
internal import Processes

/// `conclave function runner`: fetches the invocations of an account's functions from the cluster, and runs them.
package struct RunnerCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "runner", abstract: "Run the functions of an account, until SIGTERM or SIGINT.",
        discussion: """
            The runner is a client of the cluster, and proves who it is as 'conclave agent' does. Several runners share the work.

            Example:
              conclave function runner --work-dir /var/lib/conclave-runner
            """)

    @OptionGroup var identity: IdentityOptions

    @Option(help: "Directory for unpacked code, created if missing. One per runner, and not mounted noexec.")
    var workDir: String

    @OptionGroup var host: RunnerHostOptions

    @Option(help: "Run only this function. Can be repeated. (default: all)")
    var function: [String] = []

    @Option(help: "The limit of concurrent invocations.")
    var concurrency = "16"

    @Option(help: "The limit of processes and threads for one program.")
    var processesMax = "128"

    @Option(help: "Size of a program's /tmp, which is memory, in MiB.")
    var tmpMib = "64"

    @Option(help: "Size of the cache of unpacked code, in MiB.")
    var cacheMib = "1024"

    @Option(help: "How long invocations may go on after SIGTERM.")
    var shutdownGraceSeconds = "20"

    @Option(help: "trace, debug, info, notice, warning, error or critical.")
    var logLevel = "info"

    package init() {}

    package func run() async throws {
        let events = ProcessEvents()
        let level = try RawSetting(text: logLevel, origin: "--log-level").parse(SettingParser.logLevel)
        let logger = Logger(label: "conclave.runner") { _ in JSONLogHandler(logLevel: level) }
        let concurrency = try parseInteger(concurrency, "--concurrency", 1...256)
        let graceSeconds = try RawSetting(text: shutdownGraceSeconds, origin: "--shutdown-grace-seconds").parse(
            SettingParser.seconds(in: 0...900))
        let cluster = try makeClient(logger)
        let functions = try await makeDispatcher(cluster, logger)
        await RunnerLoop(
            cluster: cluster, dispatcher: functions, functionNames: function, concurrency: concurrency, events: events,
            systemd: SystemdNotifier(logger: logger), logger: logger
        )
        .run(gracePeriod: .seconds(graceSeconds))
    }

    /// - Throws: If a setting or file is unusable. Does not contact the cluster.
    private func makeClient(_ logger: Logger) throws -> APIClient {
        var client = try APIClient(try identity.settingsSource(), retryPolicy: .untilCancelled)
        try client.settings.requireEndpoint(of: .secretsManager)
        // Short enough to fail over from a hung node before a claim expires.
        client.responseTimeout = .seconds(8)
        client.logger = logger
        _ = try client.settings.identity.root.userCredentials()
        if let file = client.settings.caFile { _ = try TextFile.readPEM(file) }
        return client
    }

    private func makeDispatcher(_ cluster: APIClient, _ logger: Logger) async throws -> FunctionDispatcher {
        let (trustFile, hosts) = try host.read()
        let cacheBytes = try parseInteger(cacheMib, "--cache-mib", 0...1 << 20) << 20
        let sandbox = Sandbox(
            trustFile: trustFile, processesMax: try parseInteger(processesMax, "--processes-max", 16...1_024),
            tmpByteCount: try parseInteger(tmpMib, "--tmp-mib", 1...10_240) << 20)
        let python = await HostPython.find(host.python ?? "python3")
        if host.python != nil, case .failure(let failure) = python {
            throw CommandFailure(failure.message)
        }
        let directory = try RawSetting(text: workDir, origin: "--work-dir").parse(SettingParser.path)
        try DurableFile.makeDirectory(directory)
        try SandboxFileSystem.checkHidden(
            [directory] + cluster.settings.identity.files, besides: (try? python.get().mountPaths) ?? [])
        try DirectoryLock.acquire(in: directory, of: "functions", else: "give each runner a directory of its own")
        let cache = try await CodeCache(
            in: directory, byteCountMax: cacheBytes, unpacker: CodeUnpacker(cluster: cluster, sandbox: sandbox))
        do { try await sandbox.checkHostSupport() } catch {
            logger.warning("programs and database functions will fail", metadata: ["reason": "\(error)"])
        }
        return FunctionDispatcher(
            cluster: cluster,
            programFunction: UploadedFunction(cluster: cluster, sandbox: sandbox, cache: cache, python: python),
            urlFunction: URLFunction(cluster: cluster, allowedHosts: hosts, trustFile: trustFile),
            databaseHelper: DatabaseHelper(sandbox: sandbox))
    }

    private func parseInteger(_ text: String, _ option: String, _ range: ClosedRange<Int>) throws(CommandFailure) -> Int
    {
        try RawSetting(text: text, origin: option).parse(SettingParser.number(in: range))
    }
}

extension ClientIdentity {
    /// The files with credentials, which functions must not see.
    fileprivate var files: [String] {
        switch root {
        case .webIdentity(let file), .profile(_, let file), .configProfile(_, let file): [file]
        case .login(let profile): [profile.cacheDirectory]
        case .appToken(let token): token.file.map { [$0] } ?? []
        case .environmentVariables, .external, .job, .role: []
        }
    }
}
