package import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import Keyring
internal import Processes

/// The places in a node's data directory, and the lock that keeps a second process out.
package struct DataDirectory: Sendable {
    /// For somebody who names an endpoint to a command that needs a data directory.
    package static let nodeOnly = "this command does not work over the API, so run it on a node's machine"

    package let path: String

    package init(path: String) { self.path = path }

    /// The directory that a command is about.
    ///
    /// - Parameter flag: The value of `--data-dir`; without one the variable counts that `serve` reads.
    package init(flag: String?) throws(CommandFailure) {
        guard let path = flag ?? Variables.text(Variables.name(of: "data-dir")) else {
            let why = Variables.text("AWS_ENDPOINT_URL") == nil ? "" : "; \(Self.nodeOnly)"
            throw CommandFailure(description: "no data directory: give --data-dir, or CONCLAVE_DATA_DIR\(why)")
        }
        self.path = try Given(text: path, origin: "--data-dir").read(Reader.path)
    }

    /// The seal's key that a command needs; see ``init(flag:)``.
    package func sealKeyFile(flag: String?) throws(CommandFailure) -> String { try Self.givenSealKeyFile(flag: flag) ?? usualSealKeyFile }

    /// The file that the operator has named for the seal's key, if any.
    package static func givenSealKeyFile(flag: String?) throws(CommandFailure) -> String? {
        guard let path = flag ?? Variables.text(Variables.name(of: "seal-key-file")) else { return nil }
        return try Given(text: path, origin: "--seal-key-file").read(Reader.path)
    }

    /// Wrapped keys; see `Keyring`.
    package var keyringFile: String { path + "/keyring" }
    /// Default place of the seal's key. It belongs on another disk in a real deployment.
    var sealKeyFile: String { path + "/seal.key" }
    /// Where it is when nobody says: there, or else among the credentials that systemd hands to a service.
    package var usualSealKeyFile: String {
        guard access(sealKeyFile, F_OK) != 0, let credentials = Variables.text("CREDENTIALS_DIRECTORY") else { return sealKeyFile }
        let credential = credentials + "/seal.key"
        return access(credential, F_OK) == 0 ? credential : sealKeyFile
    }
    /// The replicated state.
    package var stateDirectory: String { path + "/state" }
    /// Where a repair builds the next state.
    package var newStateDirectory: String { path + "/state.new" }
    /// The state that the last repair has replaced.
    package var damagedStateDirectory: String { path + "/state.damaged" }
    /// See ``DamageRecord``.
    package var damageFile: String { path + "/state-damage" }
    /// Exists from a crash inside a transaction until the start that follows has found out why.
    package var crashMarkerFile: String { path + "/state-crash" }
    /// Exists while a majority of the nodes agrees on another state than this node's.
    package var outvotedFile: String { path + "/state-differs" }
    /// The log of mutations.
    var logDirectory: String { path + "/log" }
    /// The audit trail, on a node that keeps one.
    package var auditDirectory: String { path + "/audit" }
    /// Copies of the other nodes' audit trails.
    package var auditCopiesDirectory: String { path + "/audit-copies" }
    /// Name of the region, one line.
    package var regionFile: String { path + "/region" }
    var tlsDirectory: String { path + "/tls" }
    /// Certificate of the node's own authority, for clients to trust.
    package var authorityCertificateFile: String { tlsDirectory + "/ca.pem" }
    /// Names and addresses that the node's certificate is for, one a line.
    var certificateNamesFile: String { tlsDirectory + "/names" }
    /// Which node of which cluster this is; see `NodeIdentity`.
    package var identityFile: String { path + "/identity" }
    /// Counts the node's lives.
    var incarnationFile: String { path + "/incarnation" }
    /// The nodes of the cluster, as last known.
    package var knownNodesFile: String { path + "/nodes" }
    /// Whether the operator holds an upgrade, as this node has heard.
    package var upgradeHoldFile: String { path + "/upgrade-hold" }
    /// Exists once the cluster has told this node that it is no longer a member.
    package var removedMarkerFile: String { path + "/removed" }
    /// Exists once this node has found that the leader's log contradicts an entry that it had committed.
    package var logConflictFile: String { path + "/log-conflict" }
    /// Snapshot images, made here and on their way in.
    package var snapshotDirectory: String { path + "/snapshots" }
    /// The key of a node that has asked to join and has no answer yet.
    package var pendingJoinKeyFile: String { path + "/joining.key" }
    /// Where `conclave cluster` speaks to the running node.
    package var adminSocket: String { path + "/admin.sock" }
    /// `host:port` of health and metrics while the node serves.
    package var opsAddressFile: String { path + "/ops-address" }
    /// `host:port` of the API while the node serves.
    package var addressFile: String { path + "/address" }
    var lockFile: String { DirectoryLock.file(in: path) }

    /// Whether a node was made here or has joined.
    package var holdsNode: Bool { access(keyringFile, F_OK) == 0 }

    /// - Throws: ``CommandFailure`` if a node was made here or has joined, or if somebody broke off while one was made.
    package func checkHoldsNone() throws(CommandFailure) {
        guard !holdsNode else { throw CommandFailure(description: "'\(path)' already holds a node; start it with: \(startHint)") }
        // The keyring comes last.
        guard Self.names(in: stateDirectory).isEmpty else {
            throw CommandFailure(
                description: "'\(path)' holds the state of a node, but not its keyring. If 'conclave operator init' was cut short here, empty the "
                    + "directory and try again. If a node has run here, put its file 'keyring' back.")
        }
    }

    /// What lies in it; nothing where there is no directory.
    var names: Set<String> { Self.names(in: path) }

    private static func names(in path: String) -> Set<String> { Set((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []) }

    /// What lies in it but for the seal's key, which may be put there first, and what a new file system has.
    package func names(besides sealKeyFile: String) -> Set<String> {
        names.filter { $0 != "lost+found" && !Self.isSameFile("\(path)/\($0)", sealKeyFile) }
    }

    package static func isSameFile(_ one: String, _ other: String) -> Bool {
        var (first, second) = (stat(), stat())
        return stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev && first.st_ino == second.st_ino
    }

    /// Takes the lock of an existing node's directory; the process holds it until it ends.
    ///
    /// - Throws: ``CommandFailure`` if there is no node, another process runs it, or others can read it.
    package func lock() throws(CommandFailure) {
        try checkHoldsNode()
        try shutOthersOut()
        try takeLock()
    }

    /// - Throws: ``CommandFailure`` that says how a node comes into it.
    package func checkHoldsNode() throws(CommandFailure) {
        guard !holdsNode else { return }
        // Whoever cannot enter it sees nothing in it.
        guard errno != EACCES else { throw ofAnotherUser }
        throw CommandFailure(
            description:
                "'\(path)' holds no node; make a cluster with: conclave operator init --data-dir '\(path)' --region us-east-1, or join one "
                + "with: conclave serve --data-dir '\(path)' --join HOST:PORT")
    }

    /// - Throws: ``CommandFailure`` if no node is here, or that of another user, who could not read what we write.
    func checkIsOwn() throws(CommandFailure) {
        var status = stat()
        // Its directory may be root's, as that of a mounted volume.
        guard stat(keyringFile, &status) == 0 else {
            throw errno == EACCES ? ofAnotherUser : CommandFailure(description: "'\(path)' holds no node")
        }
        guard status.st_uid == geteuid() else { throw ofAnotherUser }
    }

    private var ofAnotherUser: CommandFailure { CommandFailure(description: "'\(path)' belongs to another user; run conclave as its owner") }

    /// Takes the lock of a directory that may hold no node yet.
    ///
    /// - Parameters:
    ///   - what: What a process runs that has it.
    ///   - remedy: What to do then.
    package func takeLock(of what: String = "the node", else remedy: String = "stop it first") throws(CommandFailure) {
        try DirectoryLock.take(in: path, of: what, else: remedy)
    }

    /// The region that the node was made for.
    package func region() throws(CommandFailure) -> String {
        let text = try TextFile.read(regionFile)
        let name = text.hasSuffix("\n") ? String(text.dropLast()) : text
        guard name.isVisibleASCII else {
            throw CommandFailure(
                description: "'\(regionFile)' holds no region: a power cut may have emptied it; write the name of this cluster's region into it, "
                    + "for example: echo us-east-1 > '\(regionFile)'")
        }
        return name
    }

    /// Clients read the authority's certificate here. Versions that did not synchronise the file could lose its content in a power cut.
    package func mendAuthorityCertificate(_ authorityPEM: String) throws(CommandFailure) {
        if let text = try? TextFile.read(authorityCertificateFile), text.contains("-----END CERTIFICATE-----") { return }
        try TextFile.write(authorityPEM, to: authorityCertificateFile)
    }

    /// Closes the directory to others, if it is ours: `mkdir` leaves it open, and `StateDirectory` of systemd opens it again at each start.
    ///
    /// - Returns: The mode that it had, if it was changed.
    /// - Throws: As ``checkAccess()``, for one that we cannot close.
    @discardableResult
    func shutOthersOut() throws(CommandFailure) -> UInt32? {
        do throws(CommandFailure) {
            try checkAccess()
            return nil
        } catch {
            guard let mode = ownMode, chmod(path, 0o700) == 0 else { throw error }
            return mode & 0o7777
        }
    }

    /// Refuses a directory that ``shutOthersOut()`` could not close.
    package func checkCanBeClosed() throws(CommandFailure) {
        do throws(CommandFailure) { try checkAccess() } catch { if ownMode == nil { throw error } }
    }

    /// Nil for what is no directory of ours.
    private var ownMode: mode_t? {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR && status.st_uid == geteuid() ? status.st_mode : nil
    }

    /// Refuses a directory that is not there, or that others can enter.
    func checkAccess() throws(CommandFailure) {
        var status = stat()
        guard stat(path, &status) == 0 else { throw CommandFailure(description: "cannot inspect '\(path)': \(String(cString: strerror(errno)))") }
        guard status.st_mode & S_IFMT == S_IFDIR else { throw CommandFailure(description: "'\(path)' is not a directory") }
        switch FileAccess(status).objection(for: .own) {
        case .anotherOwner: throw ofAnotherUser
        case .everybody, .anotherGroup:
            // Where a volume is mounted, its directory is often root's, and nobody else can close it.
            let remedy = status.st_uid == geteuid() ? "run: chmod 700 '\(path)'" : "name a directory inside of it, like '\(path)/conclave'"
            throw CommandFailure(description: "'\(path)' is open to others; \(remedy)")
        case nil: break
        }
    }
}
