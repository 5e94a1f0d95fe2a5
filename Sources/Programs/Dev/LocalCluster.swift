internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import HTTPClient
internal import JSON
internal import Node
internal import Operator
internal import Processes

/// A cluster whose nodes all run on this machine, each in its own process. Used by `conclave dev` and by the scripts in
/// Cluster/.
///
/// Its folder is named after its region, and contains an `env` file for clients, the CA certificate, and one folder for
/// each node and for the runner.
struct LocalCluster {
    private static let startTimeout = Swift.Duration.seconds(60)
    /// Long enough for nodes to finish their in-flight requests.
    private static let stopTimeout = Swift.Duration.seconds(40)
    private static let pollInterval = Swift.Duration.milliseconds(50)

    let region: String
    let folder: String
    /// Whether the nodes exit when this process does.
    let exitsWithParent: Bool
    let events: ProcessEvents
    private(set) var nodes: [LocalNode]
    private var runner: LocalRunner

    /// - Parameter directory: The parent directory, which may also contain clusters of other regions.
    init(region: String, in directory: String, exitsWithParent: Bool, events: ProcessEvents) {
        self.region = region
        folder = "\(directory)/\(region)"
        self.exitsWithParent = exitsWithParent
        self.events = events
        nodes = Self.nodes(in: folder)
        runner = LocalRunner(in: folder, exitsWithParent: exitsWithParent)
    }

    private static func nodes(in folder: String) -> [LocalNode] {
        var nodes: [LocalNode] = []
        while case let next = LocalNode(number: nodes.count + 1, in: folder), access(next.folder, F_OK) == 0 {
            nodes.append(next)
        }
        return nodes
    }

    var environment: ClientEnvironment { ClientEnvironment(file: folder + "/env") }
    var caFile: String { folder + "/ca.pem" }
    /// The data directory for admin requests: that of the first node that still has its data.
    private var memberDirectory: DataDirectory { nodes.map(\.directory).first(where: \.hasNode) ?? nodes[0].directory }

    func endpoints() throws(CommandFailure) -> [APIEndpoint] {
        var endpoints: [APIEndpoint] = []
        for node in nodes {
            endpoints.append(
                try RawSetting(text: "https://" + node.address(.api), origin: node.folder).parse(APIEndpoint.parse))
        }
        return endpoints
    }

    // MARK: Start

    /// Locks the cluster's folder for this process, creating the folder if needed, and hides it from git.
    func lockFolder() throws {
        try DurableFile.makeDirectory(folder)
        try DataDirectory(path: folder).takeLock(of: "the cluster")
        // The folder has the root key and the seal keys. Its parent may be the user's own, and is left alone.
        try TextFile.write("*\n", to: folder + "/.gitignore")
        guard exitsWithParent else { return }
        for node in nodes {
            guard let process = node.pid else { continue }
            throw CommandFailure("node \(node.number) of '\(folder)' runs already; stop it first; run: kill \(process)")
        }
    }

    /// Starts all nodes, adds new ones until there are `count`, and waits until the cluster is healthy.
    ///
    /// - Parameter onCreated: Called with the root user's access key as soon as a newly created cluster serves.
    mutating func start(
        count: Int, account: String?, accessKeyID: String?,
        onCreated: (LocalCluster, AccessCredentials) async throws -> Void
    ) async throws {
        let newCluster = try initializeIfNew(account: account, accessKeyID: accessKeyID)
        try startMembers()
        // A node whose data is gone leaves the cluster degraded until a replacement has joined, so accept that here.
        try await waitUntilHealthy(orElse: { $0.health == .degraded && $0.nodes.contains { $0.leader != nil } })
        if let newCluster {
            // The user who starts this cluster is its operator, and should see its findings in the console too.
            _ = try AdminClient(directory: nodes[0].directory).send(
                SetClusterAccountRequest(account: newCluster.account))
            try await onCreated(self, newCluster.key)
        }
        for number in 1...max(count, nodes.count) where number > nodes.count || !nodes[number - 1].directory.hasNode {
            try await join(number)
        }
        try await waitUntilHealthy(orElse: { hasOnlyLostNodes($0) || hasOnlyAuditFailures($0) })
        // Copy the CA certificate again, since the CA may have been rotated.
        try TextFile.write(try TextFile.read(nodes[0].directory.caFile), to: caFile)
        try environment.update(
            region: region, caFile: caFile, endpoints: try endpoints().map(\.url),
            dataDirectory: nodes[0].directory.path)
    }

    /// Whether the cluster is up and some nodes cannot write their audit trail; prints a warning for each. Each node's
    /// own setting decides how that affects calls.
    private func hasOnlyAuditFailures(_ status: ClusterStatus) -> Bool {
        let failingNodes = status.nodes.filter { $0.audit == .failing }
        guard !failingNodes.isEmpty, status.nodes.allSatisfy({ $0.voter && $0.leader != nil }) else { return false }
        for node in failingNodes {
            FileHandles.printToStandardError(
                "node \(node.id) cannot write its audit trail; its log in '\(folder)' says why")
        }
        return true
    }

    /// Whether the cluster's only problem is members whose local data is gone; prints a hint for each.
    private func hasOnlyLostNodes(_ status: ClusterStatus) -> Bool {
        let lostNodes = status.nodes.filter { !$0.isReachable }
        guard !lostNodes.isEmpty, status.nodes.count - lostNodes.count == nodes.count,
            status.nodes.allSatisfy({ $0.voter || !$0.isReachable })
        else {
            return false
        }
        for node in lostNodes {
            FileHandles.printToStandardError(
                "node \(node.id) is lost; to forget it: conclave cluster remove --node \(node.id) --data-dir \(nodes[0].directory.path.shellQuoted)"
            )
        }
        return true
    }

    private mutating func initializeIfNew(account: String?, accessKeyID: String?) throws -> (
        account: String, key: AccessCredentials
    )? {
        guard !environment.exists, !nodes.contains(where: \.directory.hasNode) else {
            guard environment.exists else {
                throw CommandFailure(
                    "'\(folder)' holds a cluster, but the file 'env' with its root key is gone; put it back, or remove '\(folder)' to start over"
                )
            }
            // Do not initialize again: a new cluster would replace the root key and CA of the missing data.
            guard nodes.contains(where: \.directory.hasNode) else {
                throw CommandFailure(
                    "the data of node 1 is gone from '\(folder)'; put it back, "
                        + "or remove that folder, with the secrets of all its nodes, to start over")
            }
            return nil
        }
        if nodes.isEmpty { try addNode() }
        // Any data here is from an interrupted initialization, and nobody ever received a key for it.
        if !nodes[0].hasRun { try? FileManager.default.removeItem(atPath: nodes[0].directory.path) }
        var ports = knownPorts
        try nodes[0].chooseAddresses(&ports)
        let newCluster = try LocalClusterInitializer.initialize(
            nodes[0], region: region, account: account, accessKeyID: accessKeyID,
            variables: LocalNode.variables(exitsWithParent: exitsWithParent))
        // Keep a copy of the CA certificate, since the first node may be removed later.
        try TextFile.write(try TextFile.read(nodes[0].directory.caFile), to: caFile)
        try environment.create(newCluster.key)
        reportProgress("made keys, certificates and the first access key")
        return newCluster
    }

    private mutating func addNode() throws {
        let node = LocalNode(number: nodes.count + 1, in: folder)
        try DurableFile.makeDirectory(node.folder)
        nodes.append(node)
    }

    /// The ports of the nodes of all regions, including nodes that are currently down.
    private var knownPorts: LocalPorts {
        LocalPorts(assignedPorts: Set(regionFolders.flatMap { Self.nodes(in: $0).flatMap(\.ports) }))
    }

    private var regionFolders: [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: folder + "/..")) ?? []).map { "\(folder)/../\($0)" }
    }

    private mutating func startMembers() throws {
        // Nodes that change ports find the others at their old addresses. If all changed at once, they could never find
        // each other again.
        let members = nodes.filter(\.directory.hasNode)
        guard members.count == 1 || members.contains(where: { $0.pid != nil || $0.keepsPeerAddress }) else {
            throw CommandFailure(
                "other programs have taken the ports by which the nodes of '\(folder)' find each other "
                    + "(\(try members.map { node throws(CommandFailure) in try node.address(.peers) }.joined(separator: ", "))); stop one of them first"
            )
        }
        var ports = knownPorts
        var startedCount = 0
        for index in nodes.indices where nodes[index].directory.hasNode && nodes[index].pid == nil {
            try nodes[index].chooseAddresses(&ports)
            try launch(index)
            startedCount += 1
        }
        if startedCount > 0 { reportProgress("started \(startedCount) of them") }
    }

    /// Adds a new member, or completes an interrupted join.
    private mutating func join(_ number: Int) async throws {
        if number > nodes.count { try addNode() }
        let index = number - 1
        let answer = try AdminClient(directory: memberDirectory).send(CreateJoinTokenRequest(validSeconds: 3_600))
        guard case .secret(let token)? = try JSONReader.read(answer.bytes, secretMembers: ["token"])["token"] else {
            throw CommandFailure("the node in '\(memberDirectory.path)' runs another version; stop it first")
        }
        await Self.stop([nodes[index]])
        var ports = knownPorts
        try nodes[index].chooseAddresses(&ports)
        var peers: [String] = []
        for member in nodes where member.directory.hasNode { peers.append(try member.address(.peers)) }
        try launch(index, LocalNode.JoinInfo(peers: peers.joined(separator: ","), token: token))
        let node = nodes[index]
        try await wait(for: [node]) { node.hasServed }
        reportProgress("node \(number) joined")
    }

    /// Starts one node at its previous addresses. It cannot serve until a majority of the nodes is running.
    ///
    /// - Returns: Whether the node serves.
    mutating func start(only number: Int) async throws -> Bool {
        try launch(number - 1)
        let node = nodes[number - 1]
        let hasMajority = 2 * nodes.count(where: { $0.pid != nil }) > nodes.count
        try await wait(for: [node]) {
            guard node.hasServed, let status = try? AdminClient(directory: node.directory).status().status else {
                return false
            }
            return !hasMajority
                || status.health != .noQuorum && status.nodes.contains { $0.id == status.node && $0.leader != nil }
        }
        return hasMajority
    }

    /// Ensures that one function runner is running. The cluster is usable without it, so a failure is only reported.
    ///
    /// - Parameter options: The runner's options; nil stops the runner.
    mutating func setRunner(options: [String]?) async {
        guard let options else { return await runner.stop() }
        do {
            let endpoints = try endpoints()
            try DurableFile.makeDirectory(runner.folder)
            let user = RunnerUser(name: "conclave-runner", region: region) { [caFile] in
                try await HTTPSConnection.open(endpoints[0], caFile: caFile)
            }
            let otherCredentialsFiles = regionFolders.map {
                LocalRunner(in: $0, exitsWithParent: false).credentialsFile
            }
            try await user.provideKey(
                in: runner.credentialsFile, otherFiles: otherCredentialsFiles, root: try environment.rootKey())
            let connectionOptions = [
                "--endpoint-url", endpoints.map(\.url).joined(separator: ","), "--region", region, "--ca-bundle",
                caFile,
            ]
            try await runner.run(with: connectionOptions + options)
        } catch {
            FileHandles.printToStandardError("no runner of functions was started, so no secret rotates: \(error)")
        }
    }

    private mutating func launch(_ index: Int, _ joinInfo: LocalNode.JoinInfo? = nil) throws {
        try nodes[index].start(joinInfo, exitsWithParent: exitsWithParent)
    }

    // MARK: Waiting

    /// Waits until every node serves, votes and is caught up.
    ///
    /// - Parameter isAcceptable: Whether a status short of healthy is acceptable.
    private func waitUntilHealthy(orElse isAcceptable: (ClusterStatus) -> Bool) async throws {
        let adminClient = AdminClient(directory: memberDirectory)
        let members = nodes.filter(\.directory.hasNode)
        try await wait(for: members) {
            guard members.allSatisfy(\.hasServed), let status = try? adminClient.status().status else { return false }
            guard let lowDiskNode = status.nodes.first(where: { $0.diskLow == true }) else {
                return status.health == .healthy || isAcceptable(status)
            }
            throw CommandFailure(
                "only \((lowDiskNode.diskFreeBytes ?? 0) >> 20) MiB are free for '\(folder)', so the nodes take no writes; make room, or choose another directory"
            )
        }
    }

    private func wait(for nodes: [LocalNode], until isReached: () throws -> Bool) async throws {
        let deadline = ContinuousClock.now + Self.startTimeout
        while try !isReached() {
            if events.isStopping { throw CancellationError() }
            for node in nodes where node.pid == nil {
                throw CommandFailure(node.startupFailureMessage)
            }
            guard ContinuousClock.now < deadline else {
                throw CommandFailure(
                    "the cluster does not serve after a minute; see: conclave cluster status --data-dir '\(memberDirectory.path)'"
                )
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Prints startup progress, but only when run from a script.
    private func reportProgress(_ message: String) { if !exitsWithParent { FileHandles.print(message + "\n") } }

    // MARK: Supervision and shutdown

    /// Restarts crashed nodes until a stop signal arrives or no node is left. A node that was stopped deliberately
    /// stays stopped.
    mutating func supervise() async throws {
        while !events.isStopping {
            for index in nodes.indices {
                guard let outcome = nodes[index].takeExitOutcome() else { continue }
                let name = "node \(nodes[index].number)"
                switch outcome {
                case .stopped:
                    FileHandles.printToStandardError(
                        "\(name) was stopped; it starts again with the next 'conclave dev'")
                case .failed(let exitDescription) where nodes[index].hasServed:
                    FileHandles.printToStandardError("\(name) was ended \(exitDescription), and is started again")
                    try launch(index)
                case .failed: FileHandles.printToStandardError(nodes[index].startupFailureMessage)
                }
            }
            runner.restartIfCrashed()
            guard nodes.contains(where: { $0.pid != nil }) else {
                throw CommandFailure("no node is left")
            }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Stops the runner first, since it reports to the nodes.
    mutating func stop() async {
        await runner.stop()
        await Self.stop(nodes)
    }

    /// Stops the nodes, and returns once all have exited.
    private static func stop(_ nodes: [LocalNode]) async {
        for process in nodes.compactMap(\.pid) { kill(process, SIGTERM) }
        let deadline = ContinuousClock.now + stopTimeout
        while case let running = nodes.compactMap(\.pid), !running.isEmpty {
            if ContinuousClock.now >= deadline { for process in running { kill(process, SIGKILL) } }
            try? await Task.sleep(for: pollInterval)
        }
        for node in nodes { _ = node.takeExitOutcome() }
    }
}
