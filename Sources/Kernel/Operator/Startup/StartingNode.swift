package import AuditRecords
package import Logging
package import NIOCore
package import Node
package import Processes
package import State

package import struct Raft.NodeID

/// A node whose keyring and state are open, and that is about to talk to its peers.
package struct StartingNode {
    package let id: NodeID
    package let store: StateStore
    package let directory: DataDirectory
    package let settings: SharedSettings
    /// The event loop on which the consensus core will run.
    package let eventLoop: any EventLoop
    package let processEvents: ProcessEvents
    /// The audit records of how the node was unsealed and repaired. No trail was open at that time.
    package let startupRecords: [AuditRecord]
    package let logger: Logger
    /// The configuration with which the node will start. Capabilities add their handlers for peers to it.
    package var member: ClusterMember.Configuration

    package init(
        id: NodeID, store: StateStore, directory: DataDirectory, settings: SharedSettings, eventLoop: any EventLoop,
        processEvents: ProcessEvents, startupRecords: [AuditRecord], member: ClusterMember.Configuration, logger: Logger
    ) {
        self.id = id
        self.store = store
        self.directory = directory
        self.settings = settings
        self.eventLoop = eventLoop
        self.processEvents = processEvents
        self.startupRecords = startupRecords
        self.member = member
        self.logger = logger
    }
}
