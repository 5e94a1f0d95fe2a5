package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB
package import Raft

/// Lets Kubernetes pods join with tokens that Kubernetes, not this cluster, has issued.
package enum PodsCommand: Equatable, Sendable {
    /// Sets which tokens pods may join with; nil allows none.
    case trust(PodTrust?)
    /// Admits a pod, replacing the lost node that had its name. The outcome is its node ID; a retry with the same key
    /// gets the same ID.
    case admit(AdmitPod)
}

/// A pod whose token has been verified. Its name is the first label of its address, and must be unique among the active
/// nodes.
package struct AdmitPod: Equatable, Sendable {
    /// The node to add. Its ``NewNode/name`` is `NAME/UID`, which identifies the pod so that it can join only once.
    package var node: NewNode
    /// The ``PodTrust/digest`` of the configuration that the token was verified against.
    package var trustDigest: Digest
    /// The unreachable node that had the same name, and that this pod replaces.
    package var replacedNode: NodeID?

    package init(node: NewNode, trustDigest: Digest, replacedNode: NodeID? = nil) {
        self.node = node
        self.trustDigest = trustDigest
        self.replacedNode = replacedNode
    }
}

extension Command {
    /// The mutation's account is ignored.
    package static func pods(_ command: PodsCommand) -> Command { Command(command) }
}

extension PodsCommand: StateCommand {
    package static let tags = [19]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.podsCommand() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    package var level: FeatureLevel {
        switch self {
        case .trust(let trust): trust?.usesFetchedKeys == true ? .v0_9 : .v0_5
        case .admit: .v0_5
        }
    }

    package func effects(in schema: Schema) -> CommandEffects { .none }

    package var revocation: Revocation? {
        switch self {
        case .trust(let trust): trust == nil ? .credential : nil
        case .admit: nil
        }
    }

    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }
    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
        switch self {
        case .trust: break
        case .admit(let pod):
            if case .node(let id) = outcome {
                transition.recordSystemEvent(
                    KernelAuditAction.nodeJoined,
                    ["node": "\(id)", "pod": pod.node.name, "replaces": pod.replacedNode?.description])
            }
        }
    }

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

// MARK: Coding

/// The first byte of an encoded command. Numbers are never reused.
private enum PodsCommandTag: UInt8 {
    case trust = 1
    case admit = 2
}

extension ByteWriter {
    mutating func write(_ command: PodsCommand) {
        switch command {
        case .trust(let trust):
            write(PodsCommandTag.trust.rawValue)
            write(optional: trust) { $0.write(field: $1.encode()) }
        case .admit(let pod):
            write(PodsCommandTag.admit.rawValue)
            write(pod.node)
            write(pod.trustDigest)
            write(optional: pod.replacedNode) { $0.write($1.raw) }
        }
    }
}

extension ByteReader {
    mutating func podsCommand() throws(DecodingFailure) -> PodsCommand {
        guard let tag = PodsCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .trust:
            guard try flag() else { return .trust(nil) }
            let trust = try field(max: StateLimits.podTrustBytesMax)
            return .trust(try PodTrust(decoding: trust.span.bytes))
        case .admit:
            let node = try newNode()
            let trust = try digest()
            return .admit(
                AdmitPod(
                    node: node, trustDigest: trust,
                    replacedNode: try optional { reader throws(DecodingFailure) in NodeID(try reader.number()) }))
        }
    }
}
