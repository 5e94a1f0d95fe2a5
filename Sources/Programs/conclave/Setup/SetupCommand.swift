internal import ArgumentParser
internal import Backups
internal import CommandLine
internal import Files
internal import Glibc
internal import Processes
internal import S3

/// `conclave setup`: turns a machine with the package into a node or a runner.
///
/// A run inspects the machine, plans the steps that are missing, and only then changes anything.
struct SetupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "setup", abstract: "Turn this machine into a node or a runner, and start its service.",
        usage: "conclave setup [--create | --join | --restore | --runner] [<options>]",
        discussion: """
            Run it with sudo on each machine that has the Debian package. On a terminal it asks for what is missing. \
            The first node shows the root access key and the seal's shares, once. Each node ends with a token for the \
            next machine, which also carries the settings that nodes share.

            --restore makes the first node from the backup in --snapshot-directory or --snapshot-url, and asks for \
            shares unless you name another seal. The cluster is a copy until you run 'conclave operator resume'.

            A second run continues, or changes nothing. Data and your own lines in conclave.yaml are never overwritten.

            Example:
              conclave setup --create --region us-east-1 --host node-1.example.org --snapshot-directory /mnt/conclave
              conclave setup --join --host node-2.example.org
              conclave setup --runner
              conclave setup --restore --host node-1.example.org --snapshot-directory /mnt/conclave
            """)

    enum Role: String, EnumerableFlag {
        case create, join, restore, runner

        static func help(for role: Self) -> ArgumentHelp? {
            switch role {
            case .create: "Create a new cluster, with this machine as its first node."
            case .join: "Join a cluster as a node, with a token."
            case .restore: "Restore a cluster from its backup, with this machine as its first node."
            case .runner: "Run a cluster's rotation functions, with a token. Needs the package conclave-runner."
            }
        }
    }

    enum NextMachine: String, ExpressibleByArgument, CaseIterable {
        case node, runner
        case nothing = "none"
    }

    @Flag var role: Role?

    @Option(help: "DNS name or IP address by which the other nodes and clients reach this machine.")
    var host: String?

    @Option(help: "File with the token for this machine, or - for standard input. (default: ask for it)")
    var tokenFile: String?

    @Option(help: "The token to end with. By default, a new node invites nodes until there are three, then a runner.")
    var next: NextMachine?

    @Option(help: "The region name of a new cluster, as in AWS: us-east-1.")
    var region: String?

    @Option(help: "The account of a new cluster, 12 digits; or of the next runner, if there are several.")
    var account: String?

    @Option(help: "How many shares a new cluster hands out. (default: 5)")
    var shareCount: Int?

    @Option(help: "How many of the shares open a node or a backup. (default: 3)")
    var shareThreshold: Int?

    @Option(help: "PEM file with the CA of your own certificates, for clients. (default: the system's)")
    var caBundle: String?

    @Option(help: "The URLs that a runner calls, separated by commas. (default: all nodes)")
    var endpointUrl: String?

    @Flag(name: .customLong("dry-run"), help: "Check the machine and show the steps, but change nothing.")
    var isDryRun = false

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    @OptionGroup var settings: SetupSettingFlags
    @OptionGroup(title: "With --restore") var restore: SetupRestoreOptions

    /// Set in the child process that joins as the service's user.
    @Flag(name: .customLong("join-step"), help: .private)
    var isJoinStep = false

    func run() async throws {
        if isJoinStep { return try await NodeSetup.joinAsServiceUser() }
        try refuseUnusedOptions(for: role)
        try restore.checkMoment()
        guard geteuid() == 0 else {
            throw CommandFailure("setup writes to /etc and starts a service; run it with sudo")
        }
        try SystemdService.requireSystemd()
        umask(0o022)
        if !isDryRun {
            try DurableFile.makeDirectory(PackageFiles.lockDirectory)
            try DirectoryLock.acquire(in: PackageFiles.lockDirectory, of: "setup", else: "wait until it ends")
        }
        let options = try withAnswers()
        try options.refuseUnusedOptions(for: options.role)
        if options.role == .runner {
            try await RunnerSetup(options: options).run()
        } else {
            try await NodeSetup(options: options).run()
        }
    }

    func refuseUnusedOptions(for role: Role?) throws {
        guard let role else { return }
        let nodes: [Role] = [.create, .join, .restore]
        var options: [(name: String, isGiven: Bool, roles: [Role])] =
            [
                ("host", host != nil, nodes), ("next", next != nil, nodes), ("account", account != nil, nodes),
                ("token-file", tokenFile != nil, [.join, .runner]), ("endpoint-url", endpointUrl != nil, [.runner]),
                ("region", region != nil, [.create]), ("share-count", shareCount != nil, [.create]),
                ("share-threshold", shareThreshold != nil, [.create]),
            ]
        options += settings.settingValues.keys.sorted().map { ($0, true, nodes) }
        options += restore.givenNames.map { ($0, true, [.restore]) }
        if let unused = options.first(where: { $0.isGiven && !$0.roles.contains(role) }) {
            throw ValidationError("--\(unused.name) does not apply to --\(role); leave it out")
        }
    }
}

/// The node settings that setup takes as flags, under the names that they have in the configuration file.
struct SetupSettingFlags: ParsableArguments {
    @Option(help: "Address and port of the API. (default: 0.0.0.0:8443)")
    var listen: String?

    @Option(help: "Address and port for the other nodes. (default: 0.0.0.0:8444)")
    var peerListen: String?

    @Option(help: "Address and port of /health and /metrics. It has no TLS, so keep it private. (default: none)")
    var opsListen: String?

    @Option(help: "The cluster's public names, such as a load balancer's, separated by commas.")
    var tlsNames: [String] = []

    @Option(help: "PEM file with a certificate of your own, followed by its chain.")
    var tlsCertificateFile: String?

    @Option(help: "PEM file with its key. Files that the service cannot read are copied to /etc/conclave.")
    var tlsKeyFile: String?

    @Option(help: "Addresses or networks of load balancers that send the PROXY protocol, separated by commas.")
    var proxyProtocolFrom: [String] = []

    @OptionGroup var backups: BackupFlags
    @OptionGroup var s3: S3Options
}
