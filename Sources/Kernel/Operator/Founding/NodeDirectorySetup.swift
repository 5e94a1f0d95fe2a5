package import CommandLine
internal import Files
internal import FoundationEssentials
internal import Glibc

/// Prepares a data directory for a new node. If the caller abandons the setup, ``undo()`` removes everything that was
/// created.
package struct NodeDirectorySetup: Sendable {
    private let directory: DataDirectory
    /// The directory's entries before the setup; nil if the directory did not exist.
    private let existingEntries: Set<String>?
    /// The directory's previous mode, if it was changed.
    private let oldMode: mode_t?

    /// Creates the directories, accessible only to their owner, and takes the lock.
    ///
    /// - Parameter sealKeyFile: The seal key's path, which may be inside the directory.
    /// - Throws: ``CommandFailure``, with nothing created, if the directory has a node or other users can access it.
    package init(in directory: DataDirectory, sealKeyFile: String) throws(CommandFailure) {
        self.directory = directory
        let isNew = try Self.createDirectory(directory.path)
        oldMode = isNew ? nil : try Self.restrictOrCheckAccess(directory, sealKeyFile)
        let names = directory.entryNames
        try directory.takeLock()
        existingEntries = isNew ? nil : names
        // Checks under the lock, when no other process can be creating a node here.
        try directory.checkHasNoNode()
        for path in [
            directory.stateDirectory, directory.logDirectory, directory.snapshotDirectory, directory.tlsDirectory,
        ] {
            do throws(CommandFailure) {
                try Self.createDirectory(path)
            } catch {
                undo()
                throw error
            }
        }
    }

    /// Restricts the directory to its owner, as PostgreSQL's `initdb` does, if it is empty (so was created for the
    /// node) or has our lock file (left by an interrupted join). Any other directory may hold files that other users
    /// need, so its mode is only checked.
    ///
    /// - Returns: The previous mode, if it was changed.
    private static func restrictOrCheckAccess(_ directory: DataDirectory, _ sealKeyFile: String) throws(CommandFailure)
        -> mode_t?
    {
        try directory.checkHasNoNode()
        let isDedicatedToNode =
            directory.entryNames(excluding: sealKeyFile).isEmpty || access(directory.lockFile, F_OK) == 0
        if isDedicatedToNode { return try directory.restrictToOwner() }
        try directory.checkAccess()
        return nil
    }

    /// Removes everything that was not there before.
    package func undo() {
        // Errors are ignored, since the next attempt reports any leftovers.
        for name in directory.entryNames.subtracting(existingEntries ?? []) {
            try? FileManager.default.removeItem(atPath: "\(directory.path)/\(name)")
        }
        if existingEntries == nil { rmdir(directory.path) }
        if let oldMode { chmod(directory.path, oldMode) }
    }

    /// - Returns: False if the directory already exists.
    @discardableResult
    private static func createDirectory(_ path: String) throws(CommandFailure) -> Bool {
        do throws(FileFailure) { return try DurableFile.makeDirectory(path) } catch {
            throw CommandFailure("\(error)")
        }
    }
}
