internal import AuditRecords
internal import Crypto
internal import Keyring
internal import Node
internal import Operator
internal import Requests
internal import State

/// Lists the seals of this node and, if it is open, those of the others.
struct ListNodeSealsRequest: AdminRequest {
    static let path = ["seals", "_0", "list"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> [SealRow] {
        let otherNodes = try SealRecord.current(in: node.store).ownSealsSortedByNode.filter {
            $0.node != node.member.node.id
        }
        return node.store.keyring.seals.map { SealRow($0.label) }
            + otherNodes.flatMap { other in other.seals.map { SealRow($0.label, of: "\(other.node)") } }
    }
}

struct AddSealRequest: AdminRequest {
    let name: String
    let spec: SealSpec

    enum CodingKeys: String, CodingKey { case name, spec = "_1" }

    static let path = ["seals", "_0", "add"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(.write, SealsAuditAction.addSeal, ["seal": name, "source": spec.summary])
    }

    func answer(on node: NodeContext) async throws { try await node.sealHandler.add(name, spec) }
}

struct TestSealsRequest: AdminRequest {
    /// Nil tests all unattended seals.
    let name: String?

    static let path = ["seals", "_0", "test"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { SealHandler.sealTestTimeoutSeconds }
    var auditFields: AuditFields? { AuditFields(.read, SealsAuditAction.testSeal, ["seal": name]) }

    func answer(on node: NodeContext) async throws -> [SealTestResult] {
        let handler = try node.sealHandler
        let task = handler.task
        let results =
            if let name { [await task.test(try handler.seal(named: name))] } else { await task.testUnattendedSeals() }
        if results.contains(where: { $0.problem != nil }) { AuditRecordBuilder.current?.add { $0 = $0.with(.failed) } }
        return results
    }
}

struct RemoveSealRequest: AdminRequest {
    let name: String
    /// The public key derived from the shares that the operator entered. It shows that a share-based seal still opens
    /// the node.
    let proof: SealRecipient?

    static let path = ["seals", "_0", "remove"]
    static let impact = AdminImpact.needsConsent
    var timeoutSeconds: Int { SealHandler.sealTestTimeoutSeconds }
    var auditFields: AuditFields? { AuditFields(.write, SealsAuditAction.removeSeal, ["seal": name]) }

    func answer(on node: NodeContext) async throws { try await node.sealHandler.remove(name, proof: proof) }
}

/// Exports the root key. This grants nothing new: anyone with access to the admin socket could also add a seal or join
/// a node of their own.
struct LendRootKeyRequest: AdminRequest {
    static let path = ["seals", "_0", "lendRootKey"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var auditFields: AuditFields? { AuditFields(.read, SealsAuditAction.lendRootKey) }

    func answer(on node: NodeContext) async throws -> SecretBytes { node.store.keyring.rootKeyForOperator }
}

/// Describes a seal to create. The node obtains the seal key itself, as it will at startup. For a share-based seal,
/// the node never sees the shares.
enum SealSpec: Codable, Sendable {
    case file(path: String)
    case credential(name: String)
    case shares(ShareSet, SealRecipient)
    case kms(ExternalKey)
    case tpm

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
