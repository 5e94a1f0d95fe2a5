internal import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import Operator

/// The directories to which the service writes.
extension NodeSetup {
    func planBackupPlace(_ settings: [String: String], _ plan: inout SetupPlan) throws {
        guard let path = settings["snapshot-directory"] else {
            if settings["snapshot-url"] == nil {
                FileHandles.warn("the node has no place for backups; they need snapshot-directory or snapshot-url")
            } else if settings["s3-credentials-file"] == nil, settings["s3-role-arn"] == nil {
                FileHandles.warn(
                    "the service does not inherit your AWS variables; backups may need s3-credentials-file")
            }
            return
        }
        let location = try BackupLocation(path, dataDirectory: directory.path)
        guard ![path, location.path].contains(where: SystemdService.isInHiddenDirectory) else {
            throw Self.hiddenDirectoryError(path)
        }
        do { try planAccess(toBackup: path, &plan) } catch  where options.role != .create {
            // An outage of the share must not block the replacement of a node.
            FileHandles.warn("this node cannot save backups yet: \(error)")
        }
        try BackupDropIn.plan(for: path, at: location, &plan)
    }

    /// Tests as the service's user, since a share often refuses root.
    private func planAccess(toBackup path: String, _ plan: inout SetupPlan) throws {
        // Creating the directory would hide a missing mount.
        do { _ = try service.owner(of: path + "/") } catch {
            throw CommandFailure("cannot use '\(path)' (\(error)); mount the nodes' shared backup directory there")
        }
        if options.role == .create, Self.isEmpty(path) == false {
            FileHandles.warn("'\(path)' is not empty; to go on with the backups of a lost cluster, use --restore")
        }
        let isNamed = options.settings.settingValues["snapshot-directory"] != nil
        try planWriteAccess(to: path, mayChangeOwner: isNamed && options.role != .restore, &plan)
        let changes = path + "/changes"
        if (try? service.owner(of: changes)) != nil, !service.canWrite(changes) { throw writeAccessError(changes) }
    }

    /// Hands an empty directory of root's, such as a new mount, to the service's user. Any other must be writable.
    func planWriteAccess(to path: String, mayChangeOwner: Bool, _ plan: inout SetupPlan) throws {
        if service.canWrite(path) { return }
        let failure = writeAccessError(path)
        var status = stat()
        guard mayChangeOwner, lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == 0,
            Self.isEmpty(path) == true
        else { throw failure }
        plan.add("Make the user conclave the owner of the empty directory \(path)") {
            guard lchown(path, service.user, service.group) == 0, service.canWrite(path) else { throw failure }
        }
    }

    static func hiddenDirectoryError(_ path: String) -> CommandFailure {
        CommandFailure("systemd hides '\(path)' from the service; choose a directory under /mnt or /srv")
    }

    private func writeAccessError(_ path: String) -> CommandFailure {
        let problem = "the user conclave (uid \(service.user)) cannot write to '\(path)'"
        guard let owner = (try? service.owner(of: path)).flatMap(uid_t.init), ![0, service.user].contains(owner) else {
            return CommandFailure("\(problem); mount it or give access, and for a share the same uid on all nodes")
        }
        let remedy =
            getpwuid(owner) == nil
            ? "change the uid of conclave, and run setup again: sudo systemctl stop conclave && sudo usermod --uid \(owner) conclave "
                + "&& sudo chown -R conclave \(directory.path.asShellWord)"
            : "another user has that uid here, so choose one that is free on all nodes, and chown the backup to it "
                + "(docs/run/backup.md)"
        return CommandFailure("\(problem), which belongs to uid \(owner); \(remedy)")
    }

    /// Nil if root cannot list the directory, as on many NFS mounts.
    private static func isEmpty(_ directory: String) -> Bool? {
        (try? FileManager.default.contentsOfDirectory(atPath: directory))?.allSatisfy { $0 == "lost+found" }
    }
}
