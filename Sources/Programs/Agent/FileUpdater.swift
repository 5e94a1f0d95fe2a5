internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Logging

/// Writes contents to files and notifies the application of each change at least once. It does not know where the
/// contents come from.
///
/// It outlives the task that uses it, which may be cancelled at any moment.
struct FileUpdater: Sendable {
    /// The last known good permissions of each file: the configured ones, or those that the reload command set.
    private var acceptedPermissions: [OutputFile: OutputFile.Permissions] = [:]
    /// Files that have changed since the last reload began. Each has a ``ReloadMarker``.
    private var pendingReload: Set<OutputFile> = []
    /// Files whose changes the running reload covers. Each has a ``ReloadMarker``.
    private var reloading: Set<OutputFile> = []
    private var runningCommand: ShellCommand.Running?
    /// Files that had their accepted permissions when the command started. Only changes to these can be attributed to
    /// the command.
    private var intactBeforeCommand: [OutputFile] = []

    var needsReload: Bool { !pendingReload.isEmpty || runningCommand != nil }

    /// Picks up reloads that a previous agent left pending for these files, and forgets the permissions of all other
    /// files.
    mutating func adopt(_ files: [OutputFile], reload: ReloadAction) {
        let managedFiles = Set(files)
        acceptedPermissions = acceptedPermissions.filter { managedFiles.contains($0.key) }
        guard reload.isConfigured else { return }
        pendingReload.formUnion(managedFiles.subtracting(reloading).filter { Self.marker(of: $0)?.exists == true })
    }

    /// Whether the file still has this content, and the permissions that ``update(_:in:at:reload:logger:)`` last
    /// accepted.
    func isIntact(_ file: OutputFile, content: SecretBytes) -> Bool {
        guard let location = try? file.locate(), location.hasContent(content) else { return false }
        return location.status.map(OutputFile.Permissions.init) == acceptedPermissions[file]
    }

    /// Writes the file unless it already has this content and acceptable permissions.
    ///
    /// - Returns: Whether the file was written.
    mutating func update(
        _ content: SecretBytes, in file: OutputFile, at location: FileLocation, reload: ReloadAction, logger: Logger
    ) throws(ClientFailure) -> Bool {
        let hasContent = location.hasContent(content)
        if hasContent, let currentPermissions = location.status.map(OutputFile.Permissions.init) {
            // The reload command may be changing the permissions right now.
            if runningCommand != nil { return false }
            if file.matches(currentPermissions) || currentPermissions == acceptedPermissions[file] {
                // Check for a marker, since the file's directory may not have existed at startup.
                if acceptedPermissions[file] == nil, reload.isConfigured, !reloading.contains(file),
                    ReloadMarker(location: location).exists
                {
                    pendingReload.insert(file)
                }
                acceptedPermissions[file] = currentPermissions
                return false
            }
        }
        // No reload is needed if the write only restores permissions that the application has seen before.
        let requiresReload = reload.isConfigured && !(hasContent && acceptedPermissions[file].map(file.matches) == true)
        let marker = ReloadMarker(location: location)
        // Create the marker first: a kill before the write then causes an unnecessary reload instead of a lost one.
        var isMarkerNew = false
        if requiresReload { isMarkerNew = try marker.create() }
        do throws(ClientFailure) { acceptedPermissions[file] = try file.write(content, at: location) } catch {
            // A write can fail even after the new file has been renamed into place.
            if requiresReload, !hasContent, location.hasContent(content) {
                pendingReload.insert(file)
            } else if isMarkerNew {
                marker.remove()
            }
            throw error
        }
        if requiresReload { pendingReload.insert(file) }
        if let oldStatus = location.status, oldStatus.st_nlink > 1 {
            logger.warning(
                "other hard links to the file keep the old value; use symbolic links",
                metadata: ["path": "\(file.path)"])
        }
        return true
    }

    /// Reloads the application if a reload is pending. Waits first for a command that is still running, since two at
    /// once could interfere.
    ///
    /// - Throws: ``ClientFailure`` if the signal or the command failed; both are then pending again.
    mutating func runPendingReload(_ reload: ReloadAction, logger: Logger) async throws(ClientFailure) {
        do throws(ClientFailure) {
            try await finishReload(logger)
            guard !pendingReload.isEmpty, !Task.isCancelled else { return }
            intactBeforeCommand = acceptedPermissions.filter { Self.permissions(of: $0.key) == $0.value }.map(\.key)
            runningCommand = try reload.start(logger: logger)
            reloading = pendingReload
            pendingReload = []
            try await finishReload(logger)
        } catch {
            pendingReload.formUnion(reloading)
            reloading = []
            throw error
        }
    }

    private mutating func finishReload(_ logger: Logger) async throws(ClientFailure) {
        let running = runningCommand
        if let running {
            guard let exitResult = await running.waitForExit() else { return }
            runningCommand = nil
            acceptPermissions(logger)
            try exitResult.get()
        }
        // Compare by path, since a new configuration may have given the same path a different mode.
        let pendingPaths = Set(pendingReload.map(\.path))
        for file in reloading where !pendingPaths.contains(file.path) { Self.marker(of: file)?.remove() }
        reloading = []
        if running != nil { logger.notice("ran the reload command") }
    }

    /// Accepts permission changes made by the reload command. Undoing its chmod or chown would lock the application
    /// out, or rerun the command forever.
    private mutating func acceptPermissions(_ logger: Logger) {
        for file in intactBeforeCommand {
            guard let previousPermissions = acceptedPermissions[file],
                let currentPermissions = Self.permissions(of: file), currentPermissions != previousPermissions
            else {
                continue
            }
            acceptedPermissions[file] = currentPermissions
            logger.notice(
                "the reload command changed a file's mode or owner",
                metadata: [
                    "path": "\(file.path)", "mode": "0\(String(currentPermissions.mode, radix: 8))",
                    "owner": "\(currentPermissions.user):\(currentPermissions.group)",
                ])
        }
    }

    /// Returns nil if the path cannot be resolved right now; the next refresh reports that.
    private static func permissions(of file: OutputFile) -> OutputFile.Permissions? {
        (try? file.locate())?.status.map(OutputFile.Permissions.init)
    }

    /// Returns nil if the path cannot be resolved right now; the next refresh reports that.
    private static func marker(of file: OutputFile) -> ReloadMarker? {
        (try? file.locate()).map { ReloadMarker(location: $0) }
    }
}
