import COpenSSL
import Encodings

/// One server, accessed as its administrator. Each server has its own users: neither replication nor clustering copies
/// them.
struct ValkeyServer {
    /// The command that persists users across a restart.
    private typealias SaveCommand = (command: String, subcommand: String)

    /// The ACL rules that allow every command of a rotation, except CONFIG REWRITE.
    static let administratorRules =
        "+info +config|get +client|list +cluster|nodes +acl|getuser +acl|setuser +acl|save +acl|dryrun"

    private let connection: ValkeyConnection
    private let infoFields: [String: String]
    private let saveCommand: SaveCommand

    /// - Parameter canRewriteConfiguration: Whether CONFIG REWRITE is allowed if the server has no ACL file.
    init(_ connection: ValkeyConnection, canRewriteConfiguration: Bool) throws(Failure) {
        let name = connection.login.server
        var infoFields: [String: String] = [:]
        for section in ["server", "replication", "cluster"] {
            for line in (try connection.run("INFO", section).text ?? "").split(whereSeparator: \.isNewline) {
                let parts = line.split(separator: ":", maxSplits: 1)
                if parts.count == 2 { infoFields[String(parts[0])] = String(parts[1]) }
            }
        }
        guard infoFields["server_mode"] ?? infoFields["redis_mode"] != "sentinel" else {
            throw Failure(.secret, "\(name) is a Sentinel; name the servers that it watches")
        }
        if try !Self.setting("aclfile", connection).isEmpty {
            saveCommand = ("ACL", "SAVE")
        } else if infoFields["config_file"] != nil, canRewriteConfiguration {
            saveCommand = ("CONFIG", "REWRITE")
        } else {
            // CONFIG REWRITE is opt-in: it would duplicate a user defined in an included file, and the server would
            // then fail to start.
            let rewriteHint =
                infoFields["config_file"] == nil
                ? ""
                : ", or allow CONFIG REWRITE with \"rewriteconfig\": true in \(connection.login.placeOfServerSettings)"
            throw Failure(
                .secret,
                "\(name) would forget a new password at its next restart; give it an aclfile with the lines that ACL LIST prints "
                    + "now (an empty one turns authentication off)\(rewriteHint)")
        }
        self.connection = connection
        self.infoFields = infoFields
    }

    var login: Login { connection.login }
    var name: String { login.server }

    /// Returns an empty string if the server has no such setting.
    private static func setting(_ name: String, _ connection: ValkeyConnection) throws(Failure) -> String {
        try connection.run("CONFIG", "GET", [name])[name]?.text ?? ""
    }

    // MARK: The user

    /// The password hash that the server stores, and accepts in place of the password.
    static func hash(_ password: String) -> String {
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        SHA256(password, password.utf8.count, &digest)
        return Hex.encode(digest)
    }

    /// Returns the user's password hashes. Fails if the user is missing, is disabled, or accepts any password.
    func hashes(of user: String) throws(Failure) -> Set<String> {
        let definition = try connection.run("ACL", "GETUSER", [user])
        if case .null = definition { throw Failure(.login, "\(name) has no user '\(user)'", refusal: .disabledUser) }
        guard let flags = definition["flags"]?.elements?.compactMap(\.text),
            let hashes = definition["passwords"]?.elements?.compactMap(\.text)
        else {
            throw Failure(.permissions, "\(name) does not show the passwords of '\(user)'")
        }
        guard !flags.contains("nopass") else {
            throw Failure(.login, "'\(user)' has nopass at \(name), so every password logs in")
        }
        guard flags.contains("on") else { throw Failure(.login, "'\(user)' is off at \(name)", refusal: .disabledUser) }
        return Set(hashes)
    }

    /// Fails if a replica or Sentinel logs in as `user`. They keep the password in their configuration, so the second
    /// rotation would lock them out.
    func confirmNoServerLogsIn(as user: String) throws(Failure) {
        let replicationUser = try Self.setting("masteruser", connection)
        if (replicationUser.isEmpty ? "default" : replicationUser) == user,
            try !Self.setting("masterauth", connection).isEmpty
        {
            throw Failure(
                .secret,
                "\(name) replicates as '\(user)' with the password in masterauth; give replication a user of its own (masteruser)"
            )
        }
        for client in (try connection.run("CLIENT", "LIST", ["TYPE", "pubsub"]).text ?? "").split(separator: "\n") {
            let fields = client.split(separator: " ")
            guard fields.contains("user=\(user)"), fields.contains(where: { $0.hasPrefix("name=sentinel-") }) else {
                continue
            }
            throw Failure(
                .secret, "a Sentinel logs in to \(name) as '\(user)'; give it a user of its own (sentinel auth-user)")
        }
    }

    /// Replaces the passwords in one command, so that a retained password is never briefly invalid. Does not affect
    /// open connections or the user's permissions.
    func setPasswordHashes(_ hashes: Set<String>, of user: String) throws(Failure) {
        try connection.run("ACL", "SETUSER", [user, "resetpass"] + hashes.sorted().map { "#" + $0 })
        try save()
    }

    func save() throws(Failure) { try connection.run(saveCommand.command, saveCommand.subcommand) }

    /// Fails if `setPasswordHashes` would be denied. Changes nothing.
    ///
    /// - Returns: False if the server cannot test permissions, as with Redis 6.
    func dryRunSetPasswordHashes(of user: String) throws(Failure) -> Bool {
        guard infoFields["redis_version"]?.hasPrefix("6.") != true else { return false }
        for words in [["ACL", "SETUSER", user], [saveCommand.command, saveCommand.subcommand]] {
            let verdict = try connection.run("ACL", "DRYRUN", [login.user] + words).text ?? ""
            guard verdict == "OK" else {
                var failure = Failure(
                    .permissions, "\(name) would refuse '\(login.user)' \(words[0]) \(words[1]): \(verdict)")
                failure.isForbiddenCommand = true
                throw failure
            }
        }
        return true
    }

    // MARK: Topology

    /// Fails if the servers report a primary, replica or cluster node that is not in `servers`. Reported addresses are
    /// never connected to.
    static func checkAllServersListed(_ servers: [ValkeyServer]) throws(Failure) {
        try checkDistinct(servers)
        try checkReplicationGroups(servers)
        try checkClusterNodes(servers)
    }

    private var listingAdvice: String {
        "users are not replicated, so name every server in \"servers\" of \(login.placeOfServerSettings)"
    }

    private static func checkDistinct(_ servers: [ValkeyServer]) throws(Failure) {
        var serverNameByRunID: [String: String] = [:]
        for server in servers {
            guard let id = server.infoFields["run_id"] else {
                throw Failure(.permissions, "\(server.name) does not show its run_id")
            }
            if let other = serverNameByRunID.updateValue(server.name, forKey: id) {
                throw Failure(.secret, "\(other) and \(server.name) are the same server")
            }
        }
    }

    private static func checkReplicationGroups(_ servers: [ValkeyServer]) throws(Failure) {
        // A primary and all its replicas, including chained ones, share one replication ID.
        for server in servers {
            let group = servers.filter { $0.infoFields["master_replid"] == server.infoFields["master_replid"] }
            let primaryCount = group.count { $0.infoFields["role"] == "master" }
            guard primaryCount > 0 else {
                let primary = "\(server.infoFields["master_host"] ?? ""):\(server.infoFields["master_port"] ?? "")"
                throw Failure(
                    .secret,
                    "\(server.name) is a replica of \(primary), which is not named or not copied yet; \(server.listingAdvice)"
                )
            }
            let connectedReplicaCount = group.reduce(0) {
                $0 + Int(UInt16($1.infoFields["connected_slaves"] ?? "") ?? 0)
            }
            let named = group.count { $0.infoFields["master_link_status"] == "up" }
            guard named >= connectedReplicaCount else {
                throw Failure(
                    .secret,
                    "\(server.name) has replicas that are not named or not in sync yet (\(connectedReplicaCount - named)); \(server.listingAdvice)"
                )
            }
        }
    }

    private static func checkClusterNodes(_ servers: [ValkeyServer]) throws(Failure) {
        var clusterNodes: [(id: Substring, address: Substring, isItself: Bool)] = []
        for server in servers where server.infoFields["cluster_enabled"] == "1" {
            for line in (try server.connection.run("CLUSTER", "NODES").text ?? "").split(separator: "\n") {
                let fields = line.split(separator: " ")
                guard fields.count > 2 else {
                    throw Failure(.permissions, "\(server.name) does not show the nodes of its cluster")
                }
                // Skip the stale entry of a replaced node, which no client can reach.
                guard !fields[2].split(separator: ",").contains("noaddr") else { continue }
                clusterNodes.append((fields[0], fields[1].prefix { $0 != "@" }, fields[2].contains("myself")))
            }
        }
        let named = Set(clusterNodes.filter(\.isItself).map(\.id))
        if let other = clusterNodes.first(where: { !named.contains($0.id) }) {
            throw Failure(
                .secret, "the cluster has the node \(other.address), which is not named; \(servers[0].listingAdvice)")
        }
    }
}

extension Login {
    /// Where `servers` and `rewriteconfig` belong, if this login administers the servers.
    fileprivate var placeOfServerSettings: String {
        format.hasMembers
            ? "the administrator's secret"
            : #"an administrator's secret. Store that as JSON, with "engine", "host", "port", "username" and "password", and run "#
                + LoginFormat.administratorCommand
    }
}
