internal import CommandLine
internal import Glibc

extension DataDirectory {
    /// Whether this is the directory of the package's node.
    package var isPackaged: Bool {
        PackagedNode.installed.map { $0.dataDirectory == path || Self.isSameFile($0.dataDirectory, path) } ?? false
    }

    /// The key file with which the package's service opens this directory; nil for any other directory.
    package var packagedSealKeyFile: String? {
        guard isPackaged else { return nil }
        return PackagedNode.installed?.configuredSealKeyFile
            ?? (access(sealKeyFile, F_OK) == 0 ? sealKeyFile : PackagedNode.defaultSealKeyFile)
    }

    /// Returns the command line with which an operator runs `conclave WORDS` on this node.
    package func commandLine(_ words: String) -> String {
        isPackaged ? "sudo conclave \(words)" : "conclave \(words) --data-dir \(path.shellQuoted)"
    }

    /// Makes the commands in a text ready to paste: replaces the placeholder `DIRECTORY`, and for the package's
    /// directory writes `sudo conclave` without `--data-dir`.
    package func fillingIn(_ text: String) -> String {
        Self.fillingIn(text, path: path, isPackaged: isPackaged)
    }

    static func fillingIn(_ text: String, path: String, isPackaged: Bool) -> String {
        let option = " --data-dir \(path.shellQuoted)"
        let filled = text.replacing(" --data-dir DIRECTORY", with: option)
        guard isPackaged else { return filled }
        let parts = filled.split(separator: option, omittingEmptySubsequences: false)
        return parts.dropLast().map { part in
            // An argument may end in the program's name, as /mnt/conclave does.
            let starts = part.ranges(of: "conclave ").map(\.lowerBound)
            guard let start = starts.last(where: { " \n'(".contains(part[..<$0].last ?? " ") }) else {
                return part + option
            }
            return part[..<start] + "sudo " + part[start...]
        }.joined() + (parts.last ?? "")
    }

    /// Explains why the package's directory is of no use to this process; nil if it is.
    var packageAccessProblem: CommandFailure? {
        guard isPackaged, access(keyringFile, F_OK) != 0 else { return nil }
        return errno == EACCES
            ? CommandFailure("you have no access to this machine's node in '\(path)'; run the command with sudo")
            : CommandFailure("'\(path)' holds no node; to make this machine one, run: sudo conclave setup")
    }
}
