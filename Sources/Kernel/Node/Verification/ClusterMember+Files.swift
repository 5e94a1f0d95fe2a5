internal import ClusterIdentity
internal import Crypto
internal import NIOCore
package import Raft
internal import State

/// Repairs of the files whose content only the cluster member knows. Each blocks, and returns whether it rewrote its
/// file.
extension ClusterMember {
    package var fileVerifier: FileVerifier { verifier.files }

    package var incarnation: Incarnation { node.settings.incarnation }

    package func repairLog() throws -> Bool { try node.repairLog(isStateVerified: verifier.lastResult == .passed) }

    package func repairIdentityFile() throws -> Bool {
        try withPeerDesk { desk in
            let (identity, keyring) = (desk.identity, desk.store.keyring)
            let stored = try? NodeIdentity.read(from: desk.identityFile, keyring: keyring)
            // A renewal writes the file on another thread, before `identity` changes.
            if desk.isRenewing {
                guard stored == nil else { return false }
                throw NodeProblem(description: "it is damaged, and the node rewrites it after a change of its keys")
            }
            guard identity.isIntact else {
                throw NodeProblem(description: "its certificates are damaged; \(NodeIdentity.replacementAdvice)")
            }
            if stored?.credential.certificatePEM == identity.credential.certificatePEM { return false }
            try identity.write(to: desk.identityFile, keyring: keyring)
            return true
        }
    }

    package func repairKnownNodesFile() throws -> Bool {
        try withPeerDesk { desk in
            let path = desk.configuration.knownNodesFile
            let stored = try? KnownNodesFile.read(path)
            if stored != desk.nodes { try KnownNodesFile.write(desk.nodes, to: path) }
            // A readable file may merely be older than the registry.
            return stored == nil
        }
    }

    package func repairUpgradeHoldFile() throws -> Bool {
        try withPeerDesk { desk in
            let path = desk.configuration.upgradeHoldFile
            if let stored = try? UpgradeHold.read(path) {
                var newest = stored
                newest.merge(desk.hold.latest)
                if newest == stored { return false }
            }
            try desk.hold.latest.write(to: path)
            return true
        }
    }

    package func repairRecoveryFile() throws -> Bool {
        try withPeerDesk { desk in
            let settings = desk.configuration.node
            guard (try? RecoveryFile.read(for: settings)) != desk.recovery.file else { return false }
            try desk.recovery.file.write(for: settings)
            return true
        }
    }

    package func repairClockJumpFile() throws -> Bool { try withPeerDesk { try $0.clockJumpFile?.repair() ?? false } }

    /// Runs on the node's event loop, as the other writers of these files do.
    private func withPeerDesk(_ body: @escaping @Sendable (PeerDesk) throws -> Bool) throws -> Bool {
        try node.eventLoop.submit { [peerService] in try body(peerService.value) }.wait()
    }
}
