internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Dev
internal import Encodings
internal import HTTPClient
internal import IAM
internal import Import
internal import NIOCore
internal import Operator
internal import TLS
internal import Telemetry

extension InstalledNode {
    /// The smallest cluster that survives the loss of a node.
    private static let advisedNodeCount = 3

    /// - Parameter machine: Nil chooses by the size of the cluster.
    func makeToken(for machine: SetupCommand.NextMachine?, account: String?) async throws -> SetupToken? {
        let members = try members()
        var details = SetupToken.Details(
            cluster: members.clusterId, region: members.region, createdAt: WallClock.seconds)
        switch machine ?? nextMachine(members) {
        case .nothing: return nil
        case .node:
            let peers = Set(members.nodes.map(\.peerAddress)).sorted().joined(separator: ",")
            details.settings = RequestedSettings.shared(among: settings).merging(["join": peers]) { $1 }
            if hasOwnCertificate { details.ca = try clientCA() }
            let line = try run("cluster", "token", "create", "--valid-for=\(SetupToken.validSeconds)s")
            return SetupToken(details: details, secret: SecretBytes(joining: line.words))
        case .runner:
            let user = try newRunnerUser(region: members.region)
            let key: AccessCredentials
            do {
                key = try await invite(user, account: account, until: details.createdAt + SetupToken.validSeconds)
            } catch {
                throw CommandFailure("cannot create a runner's token, which --next none skips: \(error)")
            }
            let endpoints = Set(members.nodes.map { "https://\($0.apiAddress)" }).sorted()
            details.ca = try clientCA().map(ClientCABundle.removingOtherRegions)
            details.runner = SetupToken.Runner(endpoints: endpoints, user: user.name, accessKey: key.accessKeyID)
            return SetupToken(details: details, secret: key.secret)
        }
    }

    private func nextMachine(_ members: Members) -> SetupCommand.NextMachine {
        if members.nodes.count < Self.advisedNodeCount { return .node }
        // IDs are never reused, so a replacement for a lost node invites no second runner.
        return members.node == Self.advisedNodeCount && members.predecessor == nil ? .runner : .nothing
    }

    /// Calls IAM with a root key that is active only meanwhile, since the admin socket cannot create users.
    private func invite(_ user: RunnerUser, account: String?, until deadline: Int64) async throws -> AccessCredentials {
        let candidates = try account.map { [$0] } ?? accounts().map(\.account)
        guard candidates.count == 1 else {
            throw CommandFailure("the cluster has several accounts; choose the runner's with --account")
        }
        let root = try makeRootKey(account: candidates[0])
        do {
            let key = try await user.invite(until: deadline, root: root)
            try disableUnshownRootKeys()
            return key
        } catch {
            try disableUnshownRootKeys()
            throw error
        }
    }

    /// Connects to this node's own listener, under a name that its certificate has.
    private func newRunnerUser(region: String) throws -> RunnerUser {
        let listener = try ServeSettings(SettingsSource(flags: settings))
        let host =
            SettingParser.isWildcardAddress(listener.host)
            ? (listener.host.contains(":") ? "::1" : "127.0.0.1") : listener.host
        let ownPEM = try listener.certificateFiles.map { try TextFile.readPEM($0.certificate) }
        let ownNames = try ownPEM.map { try Certificate(pem: $0).names }?.compactMap { name in
            switch name {
            case .dns(let host), .ip(let host): host.replacing("*", with: "node")
            case .uri: nil as String?
            }
        }
        let address = NodeAddress(host: ownNames?.first ?? "localhost", port: UInt16(listener.port))
        let endpoint = try RawSetting(text: "https://\(address?.description ?? "")", origin: "listen").parse(
            APIEndpoint.parse)
        let context = try TLSContext.apiClient(trusting: ownPEM ?? clientCA())
        return RunnerUser(
            name: "conclave-runner-" + String(UInt32.random(in: 1 << 28 ... .max), radix: 16), region: region
        ) {
            try await HTTPSConnection.open(endpoint, dialing: host, context: context, responseTimeout: .seconds(20))
        }
    }
}
