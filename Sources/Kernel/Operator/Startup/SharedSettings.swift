package import NIOCore

/// The settings that the kernel and the capabilities both use.
package struct SharedSettings: Sendable {
    package let dataDirectory: String
    package let sealKeyFile: String
    package let reserveFreeByteCount: Int
    /// Set by a capability that finds the node running under an orchestrator.
    package var orchestrator: (any Orchestrator)?

    package init(dataDirectory: String, sealKeyFile: String, reserveFreeByteCount: Int) {
        self.dataDirectory = dataDirectory
        self.sealKeyFile = sealKeyFile
        self.reserveFreeByteCount = reserveFreeByteCount
    }
}

/// A system that starts nodes and owns their volumes, such as Kubernetes. It may mount a joining node's CA file late,
/// so such a node waits for that file.
package protocol Orchestrator: Sendable {
    /// How long a stopping node keeps idle connections open, so that their clients can move to other nodes.
    var idleConnectionGrace: TimeAmount { get }

    /// Moves a removed node's data aside, because nobody empties the volume by hand and a new node may get it.
    ///
    /// - Returns: The path to which the data was moved.
    func moveRemovedNodeAside(in directory: DataDirectory) throws -> String
}
