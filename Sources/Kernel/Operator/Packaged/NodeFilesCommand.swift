package import ArgumentParser
internal import CommandLine
internal import Glibc

/// A command that opens files in a node's directory, instead of only calling its socket.
package protocol NodeFilesCommand: ParsableCommand {
    /// The directory whose files this run uses; nil if it uses none.
    var nodeDirectory: DataDirectory? { get throws }
    /// Whether this run reads a file that the operator has named, such as a snapshot or a key in /root.
    var readsOperatorFiles: Bool { get }
    /// A file that the command creates where the operator says.
    var outputFile: String? { get }
    /// Whether this run prints a key.
    var printsCredential: Bool { get }
}

extension NodeFilesCommand {
    package var readsOperatorFiles: Bool { false }
    package var outputFile: String? { nil }
    package var printsCredential: Bool { false }

    /// If root runs the command on the package's directory, starts it again as the service's user, and does not return.
    ///
    /// What the command writes then belongs to the service, and a link that the service has planted gains it nothing.
    package func switchToServiceUser() throws {
        // The command itself reports a directory that cannot be resolved.
        guard let directory = try? nodeDirectory, directory.isPackaged else { return }
        guard geteuid() == 0 else {
            if access(directory.path, X_OK) != 0, let problem = directory.packageAccessProblem { throw problem }
            return
        }
        guard let user = try ServiceUser(owning: directory) else { return }
        // The service's user cannot change the mode of a file that the operator's shell has created.
        if printsCredential { try FileHandles.makeOutputPrivate() }
        if outputFile == "-" || outputFile == "/dev/stdout" { try? FileHandles.makeOutputPrivate() }
        var privileges: [ServiceUser.Privilege] = readsOperatorFiles || outputFile != nil ? [.readAnyFile] : []
        if let outputFile, outputFile != "-", try user.controlsNoDirectory(above: outputFile) {
            privileges.append(.writeAnyFile)
        }
        try user.execute(keeping: privileges)
    }
}
