package import API
package import LMDB
package import Secrets
internal import State

/// Keeps a node that has just started from rotating secrets that a standby region may have taken over meanwhile. The
/// module `Replicas` supplies it.
package protocol RotationGate: Component {
    /// Returns nil if this node waits for no region.
    func currentHold() throws -> (any RotationHold)?

    /// Whether `apply` would refuse to start the secret's rotation, because a switch-over is moving the secret.
    func isSwitchingOver(_ secret: SecretKey, in txn: borrowing ReadTransaction) throws -> Bool

    /// Returns the secret with this number, if it is or has a replica.
    func replicatedSecret(withNumber number: UInt64, in txn: borrowing ReadTransaction) throws -> SecretKey?

    /// Gives the standby regions a few seconds to answer, since a node may have only just asked them.
    ///
    /// - Returns: The regions for which any node still waits.
    func waitForConfirmations() async throws -> [String]

    /// Stops waiting, on all running nodes. Throws if a region has answered that it has taken over.
    func open() async throws
}

/// The rotations that a ``RotationGate`` holds at one moment.
package protocol RotationHold: Sendable {
    /// The standby regions that have not confirmed this region's role since this node started.
    var awaitedRegions: [String] { get }

    /// Returns an awaited region that has a replica of the secret; nil if the secret may be rotated.
    func awaitedRegion(for secret: SecretKey, in txn: borrowing ReadTransaction) throws -> String?
}

extension ReplicatedState {
    /// Nil if the program has no replicas.
    package var rotationGate: (any RotationGate)? { components(of: (any RotationGate).self).first }
}

extension RotationHold {
    /// Whether a rotation that is due or running may go on. Such a rotation is never dormant.
    func mayRotate(_ secret: SecretKey, in store: StateStore, _ txn: borrowing ReadTransaction) throws -> Bool {
        let awaitsStandby = try awaitedRegion(for: secret, in: txn) != nil
        return try store.workPermissions(in: txn).rotateSecret(isDormant: false, awaitsStandby: awaitsStandby).isAllowed
    }

    func awaitedRegion(for secret: SecretKey, in store: StateStore) throws -> String? {
        try store.environment.read { txn in try awaitedRegion(for: secret, in: txn) }
    }
}

extension Call {
    func rotationHold() throws -> (any RotationHold)? { try services.state.rotationGate?.currentHold() }

    /// The error is retryable, since a standby that is up answers within seconds.
    func refuseWhileAwaitingStandby(_ secret: SecretRecord) throws(APIError) {
        guard let region = try store.runQuery({ try rotationHold()?.awaitedRegion(for: secret.key, in: $0) }) else {
            return
        }
        throw APIError(
            .serviceUnavailable,
            "This node has not heard from the standby region \(region) since it started, and that region may have taken "
                + "the secret over. Try again; if it has not taken over, the operator can run '\(ClusterPermissions.Hold.standbyUnconfirmed.command())'."
        )
    }
}
