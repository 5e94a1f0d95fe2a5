package import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import Keyring
internal import Processes

/// The paths in a node's data directory, and the lock that keeps a second process out.
package struct DataDirectory: Sendable {
    /// The hint for a user who gives an endpoint to a command that needs a data directory.
    package static let nodeOnlyHint = "this command does not work over the API, so run it on a node's machine"

    package let path: String
    /// True if nothing named a directory, so that the package's was taken.
    package private(set) var isPackageDefault = false

    package init(path: String) { self.path = path }

    /// Resolves the data directory of a command.
    ///
    /// - Parameter flag: The value of `--data-dir`. If nil, the environment variable that `serve` reads is used, or
    ///   else the package's directory.
    package init(flag: String?) throws(CommandFailure) {
        guard let path = flag ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "data-dir")) else {
            guard let node = try PackagedNode.asDefault() else { throw Self.missingDirectoryError }
            self.path = node.dataDirectory
            isPackageDefault = true
            return
        }
        self.path = try RawSetting(text: path, origin: "--data-dir").parse(SettingParser.path)
    }

    private static var missingDirectoryError: CommandFailure {
        if let node = PackagedNode.installed {
            return CommandFailure(
                "no data directory: your variables name a cluster, but this command does not work over the API; "
                    + "for this machine's node, give --data-dir \(node.dataDirectory.asShellWord)")
        }
        let hint = EnvironmentVariables.text("AWS_ENDPOINT_URL") == nil ? "" : "; \(nodeOnlyHint)"
        return CommandFailure("no data directory: give --data-dir, or CONCLAVE_DATA_DIR\(hint)")
    }

    /// Resolves the seal key file from the flag, the environment or the default; compare ``init(flag:)``.
    package func sealKeyFile(flag: String?) throws(CommandFailure) -> String {
        try Self.explicitSealKeyFile(flag: flag) ?? defaultSealKeyFile
    }

    /// Returns the seal key file that the operator named by flag or environment variable, if any.
    package static func explicitSealKeyFile(flag: String?) throws(CommandFailure) -> String? {
        guard let path = flag ?? EnvironmentVariables.text(EnvironmentVariables.name(of: "seal-key-file")) else {
            return nil
        }
        return try RawSetting(text: path, origin: "--seal-key-file").parse(SettingParser.path)
    }

    /// The node's keys, wrapped by its seals, in the format of `Keyring`.
    package var keyringFile: String { path + "/keyring" }
    /// The seal key's path inside the directory. In production the key belongs on another disk.
    var sealKeyFile: String { path + "/seal.key" }
    /// The seal key file to use if none is named: the one in this directory or, if that is missing, the systemd
    /// credential, or the package's key.
    package var defaultSealKeyFile: String {
        if isPackageDefault, let file = packagedSealKeyFile { return file }
        guard access(sealKeyFile, F_OK) != 0 else { return sealKeyFile }
        let credential = EnvironmentVariables.text("CREDENTIALS_DIRECTORY").map { $0 + "/seal.key" }
        // A new node in a directory that was named gets a key of its own.
        let candidates = [credential, hasNode ? packagedSealKeyFile : nil]
        return candidates.compactMap(\.self).first { access($0, F_OK) == 0 } ?? sealKeyFile
    }
    /// The replicated state.
    package var stateDirectory: String { path + "/state" }
    /// The directory in which a repair builds the replacement state.
    package var newStateDirectory: String { path + "/state.new" }
    /// The state that the last repair replaced.
    package var damagedStateDirectory: String { path + "/state.damaged" }
    /// Holds a ``DamageRecord``: that the node found its state damaged, and how it was repaired.
    package var damageFile: String { path + "/state-damage" }
    /// Created by a crash inside a transaction, and kept until the next start has determined the cause.
    package var crashMarkerFile: String { path + "/state-crash" }
    /// Exists while a majority of the nodes agrees on a state that differs from this node's.
    package var divergenceMarkerFile: String { path + "/state-differs" }
    /// Lists the other files that the node has repaired, one path per line, until the operator deletes it.
    var repairedFilesList: String { path + "/files-repaired" }
    /// The log of mutations.
    var logDirectory: String { path + "/log" }
    /// The audit trail, on a node that keeps one.
    package var auditDirectory: String { path + "/audit" }
    /// Copies of the other nodes' audit trails.
    package var auditCopiesDirectory: String { path + "/audit-copies" }
    /// Name of the region, one line.
    package var regionFile: String { path + "/region" }
    var tlsDirectory: String { path + "/tls" }
    /// The cluster's CA certificate, for clients to trust.
    package var caFile: String { tlsDirectory + "/ca.pem" }
    /// The names and addresses that the node's certificate covers, one per line.
    var certificateNamesFile: String { tlsDirectory + "/names" }
    /// An empty file that exists from the join until the node has inherited the cluster's public names.
    package var inheritNamesMarkerFile: String { tlsDirectory + "/inherit-names" }
    /// Holds the `NodeIdentity`, which identifies the node and its cluster.
    package var identityFile: String { path + "/identity" }
    /// A counter that increases with each start of the node.
    package var incarnationFile: String { path + "/incarnation" }
    /// The nodes of the cluster, as last known.
    package var knownNodesFile: String { path + "/nodes" }
    /// The operator's upgrade hold, as last known to this node.
    package var upgradeHoldFile: String { path + "/upgrade-hold" }
    var recoveryFile: String { path + "/recovery" }
    package var clockJumpFile: String { path + "/clock-jump" }
    /// Says where the node's backup is.
    package var snapshotStoreFile: String { path + "/snapshot-store" }
    /// Holds the record of a recovery until the cluster's level can store it.
    package var pendingRecoveryFile: String { path + "/pending-recovery" }
    /// Exists once the cluster has told this node that it is no longer a member.
    package var removedMarkerFile: String { path + "/removed" }
    /// Exists once this node has found that the leader's log contradicts an entry that it had committed.
    package var logConflictFile: String { path + "/log-conflict" }
    /// Holds snapshots, both those created here and those being received.
    package var snapshotDirectory: String { path + "/snapshots" }
    /// The key of a node whose join request has not been answered yet.
    package var pendingJoinKeyFile: String { path + "/joining.key" }
    /// The socket on which commands such as `conclave cluster` reach the running node.
    package var adminSocket: String { path + "/admin.sock" }
    /// Holds the `host:port` of the health and metrics endpoints while the node serves.
    package var opsAddressFile: String { path + "/ops-address" }
    /// Holds the `host:port` of the API while the node serves.
    package var apiAddressFile: String { path + "/address" }
    var lockFile: String { DirectoryLock.file(in: path) }

    /// Whether a node was initialized in this directory, or has joined a cluster from it.
    package var hasNode: Bool { access(keyringFile, F_OK) == 0 }

    /// - Throws: ``CommandFailure`` if the directory has a node, or the remains of an interrupted initialization.
    package func checkHasNoNode() throws(CommandFailure) {
        guard !hasNode else {
            throw CommandFailure("'\(path)' already holds a node; start it with: \(startHint)")
        }
        // Initialization writes the keyring last, so state without a keyring may be left from an interrupted run.
        guard Self.entryNames(in: stateDirectory).isEmpty else {
            throw CommandFailure(
                "'\(path)' holds the state of a node, but not its keyring. If 'conclave operator init' was cut short here, empty the "
                    + "directory and try again. If a node has run here, put its file 'keyring' back.")
        }
    }

    /// The names of the directory's entries; empty if the directory does not exist.
    var entryNames: Set<String> { Self.entryNames(in: path) }

    private static func entryNames(in path: String) -> Set<String> {
        Set((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [])
    }

    /// Returns the entries other than `lost+found` and the seal key, which the operator may have put there beforehand.
    package func entryNames(excluding sealKeyFile: String) -> Set<String> {
        entryNames.filter { $0 != "lost+found" && !Self.isSameFile("\(path)/\($0)", sealKeyFile) }
    }

    package static func isSameFile(_ one: String, _ other: String) -> Bool {
        var first = stat()
        var second = stat()
        return stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev
            && first.st_ino == second.st_ino
    }

    /// Locks an existing node's directory until the process exits.
    ///
    /// - Throws: ``CommandFailure`` if there is no node, another process runs it, or other users can read the
    ///   directory.
    package func lock() throws(CommandFailure) {
        try checkHasNode()
        try restrictToOwner()
        try takeLock()
    }

    /// - Throws: ``CommandFailure`` with instructions for creating a node, if the directory has none.
    package func checkHasNode() throws(CommandFailure) {
        guard !hasNode else { return }
        // Without permission to enter it, the directory would appear to have no node.
        let isDenied = errno == EACCES
        if let problem = packageAccessProblem { throw problem }
        guard !isDenied else { throw wrongOwnerError }
        throw CommandFailure(
            "'\(path)' holds no node; make a cluster with: conclave operator init --data-dir '\(path)' --region us-east-1, or join one "
                + "with: conclave serve --data-dir '\(path)' --join HOST:PORT")
    }

    /// - Throws: ``CommandFailure`` if there is no node, or if it belongs to another user, who could not read the files
    ///   that this process writes.
    func checkOwnedByCurrentUser() throws(CommandFailure) {
        var status = stat()
        // Checks the keyring's owner, since the directory itself may belong to root, as on a mounted volume.
        guard stat(keyringFile, &status) == 0 else {
            throw errno == EACCES ? wrongOwnerError : CommandFailure("'\(path)' holds no node")
        }
        guard status.st_uid == geteuid() else { throw wrongOwnerError }
    }

    private var wrongOwnerError: CommandFailure {
        CommandFailure("'\(path)' belongs to another user; run conclave \(isPackaged ? "with sudo" : "as its owner")")
    }

    /// Locks a directory that may have no node yet.
    ///
    /// - Parameter holderDescription: Describes what the lock's holder is running, for the error message.
    /// - Parameter remedy: The advice to give if the lock is already held.
    package func takeLock(of holderDescription: String = "the node", else remedy: String = "stop it first")
        throws(CommandFailure)
    {
        try DirectoryLock.acquire(in: path, of: holderDescription, else: remedy)
    }

    /// Reads the region that the node was created for.
    package func region() throws(CommandFailure) -> String {
        let text = try TextFile.readStored(regionFile)
        let name = text.hasSuffix("\n") ? String(text.dropLast()) : text
        guard name.isVisibleASCII else {
            throw CommandFailure(
                "'\(regionFile)' holds no region: a power cut may have emptied it; write the name of this cluster's region into it, "
                    + "for example: echo us-east-1 > '\(regionFile)'")
        }
        return name
    }

    /// Rewrites the CA certificate file, which clients read, if it is missing or incomplete. Releases that did not sync
    /// the file could lose its content in a power cut.
    package func repairCAFile(_ caPEM: String) throws(CommandFailure) {
        if let text = try? TextFile.read(caFile), text.contains("-----END CERTIFICATE-----") {
            return
        }
        try TextFile.write(caPEM, to: caFile)
    }

    /// Restricts the directory to its owner, if that is the current user. `mkdir` leaves it accessible to others, and
    /// systemd's `StateDirectory` resets its mode at each start.
    ///
    /// - Returns: The previous mode, if it was changed.
    /// - Throws: The error of ``checkAccess()`` if the directory cannot be restricted.
    @discardableResult
    func restrictToOwner() throws(CommandFailure) -> UInt32? {
        do throws(CommandFailure) {
            try checkAccess()
            return nil
        } catch {
            guard let mode = modeIfOwned, chmod(path, 0o700) == 0 else { throw error }
            return mode & 0o7777
        }
    }

    /// Throws for a directory that ``restrictToOwner()`` could not restrict.
    package func checkCanRestrictToOwner() throws(CommandFailure) {
        do throws(CommandFailure) { try checkAccess() } catch { if modeIfOwned == nil { throw error } }
    }

    /// The directory's mode; nil unless the path is a directory that the current user owns.
    private var modeIfOwned: mode_t? {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR && status.st_uid == geteuid()
            ? status.st_mode : nil
    }

    /// Throws if the directory does not exist, or if other users can access it.
    func checkAccess() throws(CommandFailure) {
        var status = stat()
        guard stat(path, &status) == 0 else {
            throw CommandFailure("cannot inspect '\(path)': \(String(cString: strerror(errno)))")
        }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            throw CommandFailure("'\(path)' is not a directory")
        }
        switch FileAccess(status).violation(for: .current) {
        case .ownedByOtherUser: throw wrongOwnerError
        case .worldAccessible, .accessibleToOtherGroup:
            // The root directory of a mounted volume often belongs to root, so no other user can change its mode.
            let remedy =
                status.st_uid == geteuid()
                ? "run: chmod 700 '\(path)'" : "name a directory inside of it, like '\(path)/conclave'"
            throw CommandFailure("'\(path)' is open to others; \(remedy)")
        case nil: break
        }
    }
}
