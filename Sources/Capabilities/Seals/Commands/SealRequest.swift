internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Keyring
internal import Operator

/// The admin requests that `conclave operator seal`, `close` and `open` send to a node.
enum SealRequest: AdminRequestEnum {
    /// Describes a seal to create. The node obtains the seal key itself, as it will at startup. For a share-based seal,
    /// the node never sees the shares.
    enum SealSpec: Codable, Sendable {
        case file(path: String)
        case credential(name: String)
        case shares(ShareSet, SealRecipient)
        case kms(ExternalKey)
        case tpm
    }

    /// The response is a list of ``SealRow``.
    case list
    case add(name: String, SealSpec)
    /// Tests the named seal, or all unattended seals if `name` is nil. The response is a list of ``SealTestResult``.
    case test(name: String?)
    /// Removes the named seal. If the operator entered shares, `proof` is the public key derived from them, which shows
    /// that a share-based seal still opens the node.
    case remove(name: String, proof: SealRecipient?)
    /// Exports the root key in the response. This grants nothing new: anyone with access to the admin socket could also
    /// add a seal or join a node of their own.
    case lendRootKey
    /// Closes every node of the cluster. The response is a ``ClosingReport``.
    case close
    /// Asks whether the node is sealed, closed or open. The response is a ``SealState``.
    case state
    /// Opens the node with its unattended seals, or submits a share encrypted to ``SealState/recipient``. The response
    /// is a ``SealState``.
    case open(share: [UInt8]?)

    static var jsonWrapperKey: String? { "seals" }

    var timeoutSeconds: Int {
        switch self {
        // These requests try seals, and each seal may be slow to fail.
        case .test, .open, .remove: 300
        case .list, .add, .lendRootKey, .close, .state: 60
        }
    }

    var auditFields: AuditFields? {
        switch self {
        case .list, .state: nil
        case .add(let name, let spec):
            AuditFields(.write, SealsAuditAction.addSeal, ["seal": name, "source": spec.summary])
        case .test(let name): AuditFields(.read, SealsAuditAction.testSeal, ["seal": name])
        case .remove(let name, _): AuditFields(.write, SealsAuditAction.removeSeal, ["seal": name])
        case .lendRootKey: AuditFields(.read, SealsAuditAction.lendRootKey)
        case .close: AuditFields(.write, SealsAuditAction.closeCluster)
        case .open(let share): AuditFields(.write, share == nil ? SealsAuditAction.openNode : .enterShare)
        }
    }
}

extension SealRequest.SealSpec {
    fileprivate var summary: String {
        switch self {
        case .file(let path): "file \(path)"
        case .credential(let name): "credential \(name)"
        case .shares(let set, _): "shares, \(set.threshold) of \(set.count)"
        case .kms(let key): "kms \(key.keyID) at \(key.endpoint)"
        case .tpm: "tpm"
        }
    }
}

struct SealRow: Codable, Sendable {
    let name: String
    let kind: String
    /// `all` for a shared seal, `this` for the local node, or another node's ID.
    let node: String
    let unattended: Bool
    let source: String

    init(_ label: SealLabel, of owner: String = "this") {
        name = label.name
        kind = label.kind
        unattended = label.isUnattended
        source = label.sourceDescription
        node = label.isShared ? "all" : owner
    }
}

struct SealTestResult: Codable, Sendable {
    let name: String
    /// Why the seal failed, or nil if it opens the node.
    var problem: String?
}

/// The result of `conclave operator close`: the IDs of the nodes that have and have not confirmed that they are closed.
struct ClosingReport: Codable, Sendable {
    var closed: [UInt64]
    var notClosed: [UInt64]
    /// Whether the close command is committed to the log, where the nodes that are still open will find it.
    var recorded: Bool
}

struct SealState: Codable, Sendable {
    static let shareContext = Array("conclave-share-1".utf8)

    enum Status: String, Codable, Sendable {
        /// No seal has opened the node yet.
        case sealed
        /// The node tries no seal until an operator opens it.
        case closed
        case opening
        case open
    }

    var status: Status
    var shares: ShareCollector.Progress?
    /// The key that shares are encrypted to in transit, because the memory of a request's text is not wiped.
    var recipient: SealRecipient?
}

extension LocalNodeOptions {
    func sendAndDecode<Body: Decodable>(_ request: SealRequest, for body: Body.Type) throws -> Body {
        try JSONText.value(body, from: try sendRequest(request))
    }
}
