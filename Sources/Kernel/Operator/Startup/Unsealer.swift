package import API
package import AuditRecords
package import FoundationEssentials
package import Keyring
package import Logging
package import NIOCore
package import Processes

/// Opens a node's keyring at startup, and answers operators while the node waits for its keys.
package protocol Unsealer: Sendable {
    init(in directory: DataDirectory, sealKeyFile: String, findings: FindingRegistry, logger: Logger) throws

    /// - Returns: Nil if the node is closed, or no local file opens it.
    func openWithoutWaiting() async throws -> Keyring?

    /// Waits until a seal or an operator opens the node.
    ///
    /// - Returns: The keyring and the audit records of how it was opened, or nil if the process is told to stop first.
    func waitUntilOpened(_ process: ProcessEvents) async throws -> (keyring: Keyring, records: [AuditRecord])?

    /// Serves health and metrics while the node waits.
    var responder: OpsResponder { get }

    /// Answers a request on the admin socket while the node waits.
    func answer(_ line: Data, on channel: any Channel) async -> AdminHandler.Response

    /// Persists that an operator has closed the node, so that its next start waits for an operator.
    static func markClosed(_ closeNumber: UInt64, in directory: DataDirectory) throws
}
