package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
internal import Encodings
internal import Raft

extension Command {
    /// The mutation's account is ignored.
    package static func cluster(_ command: ClusterCommand) -> Command { Command(command) }
}

extension ClusterCommand: StateCommand {
    package static let tags = [15]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.clusterCommand() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    /// Nodes must find each other, and lose a lost one, before the cluster can reach ``FeatureLevel/oldestServed``.
    package var level: FeatureLevel {
        switch self {
        case .updateNode, .removeNode: .v0_1
        case .createCluster, .createJoinToken, .admitNode, .refound, .authority, .revokeJoinToken: .oldestServed
        }
    }

    package func effects(in schema: Schema) -> CommandEffects {
        switch self {
        case .authority(.beginRotation), .authority(.advancePhase):
            CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .withSync)
        case .authority(.confirmTrust), .authority(.trustPairedCluster): .none
        case .createCluster, .createJoinToken, .revokeJoinToken, .admitNode, .updateNode, .removeNode, .refound: .none
        }
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .removeNode, .revokeJoinToken: .credential
        case .authority(.confirmTrust), .authority(.trustPairedCluster): .fromPairedCluster
        case .authority(.beginRotation), .authority(.advancePhase), .createCluster, .createJoinToken, .admitNode,
            .updateNode,
            .refound:
            nil
        }
    }

    package var requiresConfirmedTime: Bool { true }

    /// Reports no keys. A CA's key is sealed too, but `apply` accepts it only under the current key term.
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        switch self {
        case .admitNode(_, let newNode):
            if case .node(let id) = outcome {
                transition.recordSystemEvent(
                    KernelAuditAction.nodeJoined, ["node": "\(id)", "address": "\(newNode.peerAddress)"])
            }
        case .updateNode(let update):
            transition.recordSystemEvent(
                update.keys == nil ? KernelAuditAction.nodeUpdated : .nodeKeyChanged,
                ["node": "\(update.id)", "address": update.peerAddress?.description, "version": update.version])
        case .refound(let founder):
            if case .node(let id) = outcome {
                transition.recordSystemEvent(
                    founder.isNewcomer ? KernelAuditAction.clusterRestored : .clusterRecovered, ["node": "\(id)"])
            }
        case .createCluster, .createJoinToken, .revokeJoinToken, .removeNode, .authority: break
        }
    }

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}
