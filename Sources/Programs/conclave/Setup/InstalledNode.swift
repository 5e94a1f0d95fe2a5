internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import IAM
internal import Keyring
internal import Operator
internal import Seals

/// The package's node on this machine, which setup manages with the operator's ordinary commands.
struct InstalledNode {
    private static let sealName = "setup-shares"
    private static let startTimeout = Swift.Duration.seconds(90)
    /// How long the other nodes get to connect to a new one.
    private static let firewallTimeout = Swift.Duration.seconds(20)
    /// How long a KMS or a TPM gets to open the node.
    private static let unsealTimeout = Swift.Duration.seconds(5)

    /// The part of ``ClusterStatus`` that setup reads.
    struct Members: Decodable {
        struct Member: Decodable {
            let id: UInt64
            let peerAddress: String
            let apiAddress: String
            let voter: Bool
        }

        let clusterId: String
        let region: String
        let node: UInt64
        let leader: UInt64?
        /// Zero until a leader has reached this node.
        let term: UInt64
        let nodes: [Member]

        var own: Member? { nodes.first { $0.id == node } }
        /// The member that this machine was before it lost its data.
        var predecessor: Member? { nodes.first { $0.id < node && $0.peerAddress == own?.peerAddress } }
    }

    let service: SystemdService
    let directory: DataDirectory
    let settings: [String: String]

    var hasOwnCertificate: Bool { settings["tls-certificate-file"] != nil }
    var caFile: String? { PrivateFile.exists(PackageFiles.ca) ? PackageFiles.ca : nil }

    @discardableResult
    func run(_ arguments: String...) throws -> SecretBytes {
        try service.conclave(arguments + ["--data-dir=\(directory.path)"])
    }

    /// Returns a command for the operator to run on this node.
    func commandLine(_ words: String) -> String { directory.commandLine(words) }

    func members() throws -> Members {
        try JSONText.value(Members.self, from: AdminClient(directory: directory).status().json)
    }

    /// Returns the CA that clients must trust, in PEM; nil for the system's.
    func clientCA() throws -> String? {
        hasOwnCertificate ? try caFile.map { try TextFile.readPEM($0) } : try run("cluster", "authority").unwipedString
    }

    func waitUntilServing() async throws {
        let unsealDeadline = ContinuousClock.now + Self.unsealTimeout
        let firewallDeadline = ContinuousClock.now + Self.firewallTimeout
        let deadline = ContinuousClock.now + Self.startTimeout
        while ContinuousClock.now < deadline {
            if let members = try? members(), members.leader != nil, PrivateFile.exists(directory.apiAddressFile),
                members.own?.voter == true || members.predecessor != nil
            {
                return
            }
            guard service.isActive else { throw service.failure("has stopped") }
            if .now > unsealDeadline, AdminClient(directory: directory).isNodeSealed {
                throw CommandFailure("the node is sealed; open it with: " + commandLine("operator open --shares"))
            }
            if .now > firewallDeadline { try checkPeerPortIsOpen() }
            try await Task.sleep(for: .milliseconds(250))
        }
        throw service.failure(
            "runs, but the node does not serve yet: it is still copying data, or the nodes do not reach each other")
    }

    /// Throws if the node has joined, which took a connection to a member, but no leader has connected to it.
    private func checkPeerPortIsOpen() throws {
        guard let members = try? members(), members.term == 0,
            let address = settings["peer-advertise"].flatMap({ NodeAddress($0) })
        else { return }
        throw CommandFailure(
            "this node has joined, but no leader reaches it at \(address); open TCP port \(address.port) in this "
                + "machine's firewall, and check that the other nodes resolve its name and have a majority")
    }

    func accounts() throws -> [AccountOverview] {
        struct List: Decodable { let accounts: [AccountOverview] }
        return try JSONText.value(List.self, from: run("operator", "account", "list", "--format=json")).accounts
    }

    /// Creates a root key, and records it so that the next run deactivates it if this one is interrupted.
    func makeRootKey(account: String) throws -> AccessCredentials {
        let words = try run("operator", "account", "root-key", account).words
        func value(_ name: String) -> SecretBytes? {
            words.drop { !$0.withUnsafeBytes { $0.elementsEqual(name.utf8) } }.dropFirst().first
        }
        guard let id = value("access_key_id")?.unwipedString, let secret = value("secret_access_key") else {
            throw CommandFailure("the node's answer holds no root key")
        }
        try SetupProgress.update { $0.unshownRootKeys.append(id) }
        return AccessCredentials(accessKeyID: id, secret: secret)
    }

    func disableUnshownRootKeys() throws {
        let unshown = try SetupProgress.read()?.unshownRootKeys ?? []
        for account in try accounts() {
            for key in account.rootKeys where key.isActive && unshown.contains(key.id) {
                try run("operator", "account", "root-key", account.account, "--disable", key.id)
            }
        }
        try SetupProgress.update { $0.unshownRootKeys = [] }
    }

    /// Creates a new cluster's root key and shares. Removes the shares of an interrupted run, which nobody may hold.
    func makeFirstKeys(_ founding: SetupProgress.Founding) throws -> SetupResult.Keys {
        struct Seal: Decodable { let name: String }
        // A run may be killed before it records its key. Such a key cannot be told from one of the operator's.
        for key in try accounts().first(where: { $0.account == founding.account })?.rootKeys ?? [] where key.isActive {
            FileHandles.warn(
                "the root key \(key.id) is active too; unless you created it, nobody has its secret, so run: "
                    + commandLine("operator account root-key \(founding.account) --disable \(key.id)"))
        }
        let rootKey = try makeRootKey(account: founding.account)
        let seals = try JSONText.value([Seal].self, from: run("operator", "seal", "list", "--format=json"))
        if seals.contains(where: { $0.name == Self.sealName }) { try run("operator", "seal", "remove", Self.sealName) }
        let shares = try run(
            "operator", "seal", "add", "shares", "--name=\(Self.sealName)", "--count=\(founding.shareCount)",
            "--threshold=\(founding.shareThreshold)")
        return SetupResult.Keys(founding: founding, rootKey: rootKey, shares: shares.words)
    }
}

extension SecretBytes {
    /// The parts between white space.
    var words: [SecretBytes] {
        withUnsafeBytes { $0.split { $0 <= 0x20 }.map { SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0)) } }
    }
}
