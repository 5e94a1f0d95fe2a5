internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc

/// Prints the ``ClientCABundle``. It starts with `tls/ca.pem`, which needs no running node, and may hold certificates
/// that the operator has added.
struct AuthorityCommand: NodeFilesCommand {
    static let configuration = CommandConfiguration(
        commandName: "authority",
        abstract: "Show the certificate of the cluster's authority, for clients to trust.",
        discussion: """
            Under a standby rule, a running node adds the other region's authority, so that one file serves both.

            Example:
              conclave cluster authority --data-dir /var/lib/conclave > ca.pem
            """)
    @Option(help: "Directory of a node on this machine. (or CONCLAVE_DATA_DIR; default: the package's)")
    var dataDir: String?

    var nodeDirectory: DataDirectory? { get throws { try DataDirectory(flag: dataDir) } }

    func run() throws {
        let directory = try DataDirectory(flag: dataDir)
        var pem = try TextFile.read(directory.caFile)
        do {
            let additions = try AdminClient(directory: directory).send(CAAdditionsRequest())
            pem += (pem.utf8.last == UInt8(ascii: "\n") ? "" : "\n") + additions.pem
        } catch {
            // No warning before a node's first start, where `kubectl logs` would merge it into the file.
            if access(directory.knownNodesFile, F_OK) == 0 {
                FileHandles.warn("this lacks the CA of any standby or primary region: \(error)")
            }
        }
        FileHandles.print(pem)
    }
}
