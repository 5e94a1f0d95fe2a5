package import CommandLine
internal import Glibc

extension ProjectFile {
    /// The same text for every spelling of ``path``.
    package var canonicalPath: String { Self.resolvedPath(path) ?? path }

    /// Returns the nearest project file in the working directory or above it. The search ends with the root of a Git
    /// checkout or the home directory, since a file above those belongs to something else.
    package static func find() throws(CommandFailure) -> ProjectFile? {
        guard let start = resolvedPath(".") else { throw CommandFailure(attempt: "find the working directory") }
        let home = EnvironmentVariables.text("HOME").flatMap(resolvedPath)
        var directory = start == "/" ? "" : start
        while true {
            let path = "\(directory)/\(name)"
            let advice = "if you trust it, give --project-file \(path.asShellWord)"
            if let file = try readOwned(at: path, trustsRoot: true, advice: advice) { return file }
            guard directory != home, access(directory + "/.git", F_OK) != 0,
                let slash = directory.utf8.lastIndex(of: UInt8(ascii: "/"))
            else { return nil }
            directory = String(directory[..<slash])
        }
    }

    /// Reads a file that the user has not named, or returns nil if there is none. Refuses one that another user may
    /// have planted, as in `/tmp`. That holds when root reads it too.
    ///
    /// Also refuses a `.conclave.yml` in the file's place. Otherwise a search would continue to the file of another
    /// application in a monorepo, and an import would hide it behind a new file.
    ///
    /// - Parameter trustsRoot: Whether root may own the file, as in an image. False for a file that is to be rewritten.
    /// - Parameter advice: The remedy with which such a refusal ends.
    package static func readOwned(at path: String, trustsRoot: Bool = false, advice: String) throws(CommandFailure)
        -> ProjectFile?
    {
        var status = stat()
        guard lstat(path, &status) == 0 else {
            guard errno == ENOENT else { throw CommandFailure(attempt: "look for '\(path)'") }
            let misspelled = String(path.dropLast(name.count)) + ".conclave.yml"
            guard access(misspelled, F_OK) == 0 else { return nil }
            throw CommandFailure("'\(misspelled)' is not read; rename it to \(name)")
        }
        try checkOwner(status, path, trustsRoot: trustsRoot, advice: advice)
        // Without O_NONBLOCK, opening a FIFO would wait for a writer.
        let flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY
        let descriptor = open(path, status.st_mode & S_IFMT == S_IFLNK ? flags : flags | O_NOFOLLOW)
        guard descriptor >= 0 else { throw CommandFailure(attempt: "open '\(path)'") }
        defer { close(descriptor) }
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw CommandFailure("'\(path)' is not a regular file; remove it")
        }
        try checkOwner(status, path, trustsRoot: trustsRoot, advice: advice)
        guard status.st_mode & S_IWOTH == 0 else {
            throw CommandFailure("every user can write '\(path)'; run 'chmod o-w' on it, or \(advice)")
        }
        return try ProjectFile(text: try TextFile.read(descriptor: descriptor, path: path), path: path)
    }

    private static func checkOwner(_ status: stat, _ path: String, trustsRoot: Bool, advice: String)
        throws(CommandFailure)
    {
        if status.st_uid == geteuid() || (trustsRoot && status.st_uid == 0) { return }
        throw CommandFailure("'\(path)' belongs to user \(status.st_uid), and you are user \(geteuid()); \(advice)")
    }

    private static func resolvedPath(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
