internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import LMDB
internal import State

internal import struct Raft.NodeID

/// Lets Kubernetes pods join with tokens that Kubernetes, not this cluster, has issued.
enum PodsCommand: Equatable, Sendable {
    /// Sets which tokens pods may join with; nil allows none.
    case trust(PodTrust?)
    /// Admits a pod, replacing the lost node that had its name. The outcome is its node ID; a retry with the same key
    /// gets the same ID.
    case admit(AdmitPod)
}

/// A pod whose token has been verified. Its name is the first label of its address, and must be unique among the active
/// nodes.
struct AdmitPod: Equatable, Sendable {
    /// The node to add. Its ``NewNode/name`` is `NAME/UID`, which identifies the pod so that it can join only once.
    var node: NewNode
    /// The ``PodTrust/digest`` of the configuration that the token was verified against.
    var trustDigest: Digest
    /// The unreachable node that had the same name, and that this pod replaces.
    var replacedNode: NodeID?

    init(node: NewNode, trustDigest: Digest, replacedNode: NodeID? = nil) {
        self.node = node
        self.trustDigest = trustDigest
        self.replacedNode = replacedNode
    }
}

extension Command {
    /// The mutation's account is ignored.
    static func pods(_ command: PodsCommand) -> Command { Command(command) }
}

extension PodsCommand: StateCommand {
    static let tags = [19]

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.podsCommand() }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(self)
    }

    func effects(in schema: Schema) -> CommandEffects { .none }

    var lowDiskExemption: Revocation? {
        switch self {
        case .trust(let trust): trust == nil ? .credential : nil
        case .admit: nil
        }
    }

    var requiresConfirmedTime: Bool { true }
    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        guard case .trust = self else { return nil }
        return transition.fingerprint(ofTerms: try transition.store.get(PodTrust.key, in: txn)?.encoded)
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {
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

    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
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
            write(optional: trust) { $0.write(field: $1.encoded) }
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
            let trust = try field(max: PodTrust.encodedBytesMax)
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
