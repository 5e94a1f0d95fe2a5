internal import Glibc
internal import HTTPClient

/// Detects output files that are also used for something else. Compares the files themselves, not their path strings.
struct FileConflicts {
    /// A name identifies a file that does not exist yet. An inode catches hard links, and names that differ only in
    /// case on a case-insensitive file system.
    private enum Key: Hashable {
        case name(String, directory: FileLocation.Inode)
        case file(FileLocation.Inode)
    }

    private var uses: [Key: [String]] = [:]
    private var writtenFiles: [OutputFile: (use: String, keys: [Key])] = [:]

    /// Captures the current state of the file system; links and directories can change later.
    ///
    /// - Parameters:
    ///   - writtenFiles: The files that the agent writes, each with a description of its purpose.
    ///   - read: The files that the agent only reads, each with a description of its purpose.
    init(writtenFiles: [(file: OutputFile, use: String)], read: [(path: String, use: String)]) {
        for (file, use) in writtenFiles {
            // A path that cannot be resolved is never written, so it cannot conflict.
            guard let location = try? file.locate() else { continue }
            let keys = [Self.nameKey(location)] + (location.status.map { [Key.file(FileLocation.Inode($0))] } ?? [])
            self.writtenFiles[file] = (use, keys)
            add(keys, "\(use) ('\(file.path)')")
            add(
                [.name(ReloadMarker(location: location).name, directory: location.directoryInode)],
                "the reload marker of '\(file.path)'")
        }
        var status = stat()
        for (path, use) in read {
            // The code that reads the file reports any problem with its path.
            if let location = try? FileLocation(path) { add([Self.nameKey(location)], "\(use) ('\(path)')") }
            if stat(path, &status) == 0 { add([.file(FileLocation.Inode(status))], "\(use) ('\(path)')") }
        }
        for (descriptor, use) in [(STDOUT_FILENO, "the agent's standard output"), (STDERR_FILENO, "the agent's log")] {
            if fstat(descriptor, &status) == 0 { add([.file(FileLocation.Inode(status))], use) }
        }
    }

    /// Whether the file's path resolved to this location when the conflicts were computed.
    func covers(_ file: OutputFile, at location: FileLocation) -> Bool {
        writtenFiles[file]?.keys.first == Self.nameKey(location)
    }

    /// - Throws: ``ClientFailure`` naming both uses, if the file has a conflict.
    func check(_ file: OutputFile) throws(ClientFailure) {
        guard let entry = writtenFiles[file] else { return }
        let ownUse = "\(entry.use) ('\(file.path)')"
        guard let otherUse = entry.keys.flatMap({ uses[$0] ?? [] }).first(where: { $0 != ownUse }) else { return }
        throw ClientFailure("\(ownUse) and \(otherUse) are the same file; give each a file of its own")
    }

    private mutating func add(_ keys: [Key], _ use: String) {
        for key in keys { uses[key, default: []].append(use) }
    }

    private static func nameKey(_ location: FileLocation) -> Key {
        .name(location.name, directory: location.directoryInode)
    }
}
