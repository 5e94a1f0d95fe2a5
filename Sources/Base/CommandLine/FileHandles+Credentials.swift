package import Crypto
internal import Glibc

extension FileHandles {
    /// Prints text that holds a secret's value, a key or a token. Nothing else may print one.
    ///
    /// - Parameter exactly: Whether a pipe or a file gets control characters unescaped. A terminal never does.
    /// - Throws: If ``makeOutputPrivate()`` does, or if the write fails.
    package static func printCredential(_ text: SecretBytes, exactly: Bool = false) throws(CommandFailure) {
        if try restrictOutputFile() == .sharedLog {
            warn("every user can read this log, and it now holds a secret. Redirect the output to a private file.")
        }
        let escapes = !exactly || isatty(STDOUT_FILENO) == 1
        guard text.withUnsafeBytes({ escapes ? write($0) : writeUnescaped($0, to: STDOUT_FILENO) }) else {
            throw CommandFailure("the output could not be written: \(String(cString: strerror(errno)))")
        }
    }

    /// Takes others' rights from a file to which standard output is redirected: a shell creates it with the user's
    /// umask, or keeps an old file's mode. A command whose credential is shown only once calls this before it creates
    /// the credential, so that a refusal loses nothing.
    ///
    /// - Throws: If every user can read the file and its mode cannot be changed, unless it is a log.
    package static func makeOutputPrivate() throws(CommandFailure) { _ = try restrictOutputFile() }

    private enum Exposure { case none, sharedLog }

    private static func restrictOutputFile() throws(CommandFailure) -> Exposure {
        var file = stat()
        // Nobody can open a file that has no name.
        guard fstat(STDOUT_FILENO, &file) == 0, file.st_mode & S_IFMT == S_IFREG, file.st_nlink > 0 else {
            return .none
        }
        // Another group was chosen on purpose, with chgrp or by a setgid directory.
        let rights = S_IRWXO | (isCallersGroup(file.st_gid) ? S_IRWXG : 0)
        if file.st_mode & rights == 0 || fchmod(STDOUT_FILENO, file.st_mode & 0o7777 & ~rights) == 0 { return .none }
        let reason = String(cString: strerror(errno))
        // The file's owner has chosen to share it with the caller's group.
        guard file.st_mode & S_IROTH != 0 else { return .none }
        // A CI system or a service manager opens one file for both streams, and the caller has no say in its mode.
        var errors = stat()
        if fstat(STDERR_FILENO, &errors) == 0, errors.st_dev == file.st_dev, errors.st_ino == file.st_ino {
            return .sharedLog
        }
        throw CommandFailure(
            "every user can read the file that the output is redirected to, and its mode cannot be changed "
                + "(\(reason)); let its owner run 'chmod go= FILE', or redirect the output to another file")
    }

    /// Under sudo, the shell that has created the file belongs to the user who called sudo.
    private static func isCallersGroup(_ group: gid_t) -> Bool {
        group == getegid() || group == EnvironmentVariables.text("SUDO_GID").flatMap { gid_t($0) }
    }
}
