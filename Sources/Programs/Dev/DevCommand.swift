internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import Operator
internal import Processes
internal import Runner

/// `conclave dev`: runs a local cluster, for trying Conclave and developing against it.
package struct DevCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "dev", abstract: "Run a cluster on this machine, to try Conclave or to develop against it.",
        discussion: """
            Makes keys, certificates and a first secret, and prints what to type in another terminal to reach them with an AWS client. Ctrl-C ends the \
            cluster. A cluster in a temporary directory is removed then. One in a directory of yours resumes at the next start, with the same keys and \
            data.

            Example:
              conclave dev --nodes 3
            """)
    private static let nodesMax = 9

    @Option(help: "How many nodes, up to \(nodesMax). (default: 1, or as many as there are)")
    var nodes: Int?

    @Option(help: "The cluster's region name.")
    var region = "us-east-1"

    @Option(help: "Directory to keep the cluster in. (default: a temporary one)")
    var directory: String?

    @Option(help: "The account of a new cluster, 12 digits. Chosen at random if not given.")
    var account: String?

    @Option(
        help:
            "Access key id of the account's root; put its secret into \(EnvironmentVariables.secretAccessKey). Chosen at random if not given."
    )
    var accessKeyID: String?

    @Flag(help: "Do not start a function runner. Secrets rotate only while a runner runs.")
    var noRunner = false

    @OptionGroup(title: "Functions") var functions: RunnerHostOptions

    /// Used by ./Cluster/up: exits once the nodes serve, and leaves them running.
    @Flag(help: .hidden)
    var background = false

    /// Used by ./Cluster/start, with `--background`: starts only this node of an existing cluster.
    @Option(help: .hidden)
    var onlyNode: Int?

    package init() {}

    package func run() async throws {
        try SettingParser.checkNewRegion(region)
        if let nodes, !(1...Self.nodesMax).contains(nodes) {
            throw CommandFailure("a cluster on one machine has 1 to \(Self.nodesMax) nodes, not \(nodes)")
        }
        // ./Cluster/up passes the runner's options in any case.
        if noRunner, !background, let option = functions.arguments.first {
            throw CommandFailure("\(option) is for the runner, which --no-runner does not start; give only one of them")
        }
        _ = try functions.read()
        // Closing the terminal stops the cluster, like Ctrl-C.
        let events = ProcessEvents(hangup: .stop)
        let devDirectory = try DevDirectory(directory, allowsOtherFiles: background)
        defer { devDirectory.removeIfTemporary() }
        var cluster = LocalCluster(region: region, in: devDirectory.path, exitsWithParent: !background, events: events)
        if background {
            do { return try await startInBackground(&cluster) } catch is CancellationError { throw ExitCode.failure }
        }
        for name in LocalNode.ignoredVariables {
            FileHandles.warn("'conclave dev' ignores \(name).")
        }
        try requireOptionsToDescribe(cluster)
        try cluster.lockFolder()
        var problem: (any Error)?
        do { try await serve(&cluster, devDirectory) } catch { problem = error }
        await cluster.stop()
        // A stop request while the nodes are starting is not an error.
        if let problem, !(problem is CancellationError) { throw problem }
    }

    /// Refuses options that an existing cluster would ignore.
    private func requireOptionsToDescribe(_ cluster: LocalCluster) throws {
        guard cluster.environment.exists else { return }
        if let nodes, nodes < cluster.nodes.count {
            throw CommandFailure(
                "'\(cluster.folder)' has \(cluster.nodes.count) nodes, and none is removed; leave out --nodes, or choose another --directory"
            )
        }
        if let accessKeyID, let key = try cluster.environment.rootKey(), key.accessKeyID != accessKeyID {
            throw CommandFailure(
                "the cluster in '\(cluster.folder)' has another root key; leave out --access-key-id, or choose another --directory"
            )
        }
    }

    private func serve(_ cluster: inout LocalCluster, _ devDirectory: DevDirectory) async throws {
        try await start(&cluster) { cluster, key in
            try await SampleSecret.store(
                at: try cluster.endpoints()[0], caFile: cluster.caFile, as: key, region: region)
        }
        guard FileHandles.write(try introduction(to: cluster, devDirectory)) else {
            throw CommandFailure("nobody can learn how to reach the cluster: standard output is closed or full")
        }
        try await cluster.supervise()
    }

    /// Leaves the nodes running. If the start fails, its nodes remain for the next attempt.
    private func startInBackground(_ cluster: inout LocalCluster) async throws {
        if let onlyNode { return try await start(onlyNode, of: &cluster) }
        try cluster.lockFolder()
        try await start(&cluster) { _, _ in }
    }

    private func start(_ cluster: inout LocalCluster, onCreated: (LocalCluster, AccessCredentials) async throws -> Void)
        async throws
    {
        try await cluster.start(count: nodes ?? 1, account: account, accessKeyID: accessKeyID, onCreated: onCreated)
        await cluster.setRunner(options: noRunner ? nil : functions.arguments)
    }

    private func start(_ number: Int, of cluster: inout LocalCluster) async throws {
        guard number >= 1, number <= cluster.nodes.count else {
            throw CommandFailure("there is no node \(number) in region \(region)")
        }
        let start = ContinuousClock.now
        let name = "node \(number) of region \(region)"
        guard try await cluster.start(only: number) else {
            return FileHandles.print("\(name) runs; it serves as soon as a majority of the nodes does\n")
        }
        let tenths = (ContinuousClock.now - start) / .milliseconds(100)
        FileHandles.print(
            "\(name) serves at \(try cluster.endpoints()[number - 1].url) after \((tenths).rounded() / 10) s\n")
    }

    /// Returns the getting-started text. Its commands go through `conclave with`, because an old AWS CLI ignores
    /// AWS_ENDPOINT_URL, and downloads a value that is a URL.
    private func introduction(to cluster: LocalCluster, _ devDirectory: DevDirectory) throws -> String {
        let endpoints = try cluster.endpoints().map(\.url)
        let aws = "  conclave with aws secretsmanager"
        var text = """
            Conclave serves the region \(region) at \(endpoints.joined(separator: ", ")).
            In another terminal, type:

              source \(cluster.environment.file.shellQuoted)
            \(aws) get-secret-value --secret-id \(SampleSecret.name)
            \(aws) create-secret --name my/first --secret-string "something to hide"

            boto3 and other AWS clients take the same variables.
            The console is at \(endpoints[0])/console. Sign in with the access key in that file.

            """
        text +=
            devDirectory.isTemporary
            ? "Ctrl-C ends the cluster and removes all that it holds.\n"
            : "Ctrl-C ends the cluster. Its data stays in '\(cluster.folder)'.\n"
        return text
    }
}
