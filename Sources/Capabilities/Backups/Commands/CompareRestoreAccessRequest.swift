internal import API
internal import AuditRecords
internal import CommandLine
internal import KMS
internal import Operator
internal import Processes
internal import Secrets
internal import State

/// Asks which protections would end if `restore-secret` gave an item another name.
struct CompareRestoreAccessRequest: AdminRequest {
    let item: RenamedItem

    static let path = ["compareRestoreAccess"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(.read, operation: "CompareSecretAccess", ["source": item.arn, "target": item.newARN])
    }

    func answer(on node: NodeContext) async throws -> [String] {
        let services = try node.services()
        try await services.stateHandle.catchUpUnlessStalled()
        guard let comparer = services.state.components(of: (any RestoreAccessComparer).self).first else {
            throw CommandFailure("this node does not analyze access")
        }
        return try await runBlocking { try comparer.endedProtections(of: item, services) }
    }
}

extension RunningCluster {
    /// Throws unless all that keeps somebody from the item also keeps them from its new name.
    func requireSameProtection(of item: RenamedItem, restoredAs name: String) throws {
        let ended: [String]
        do { ended = try client.send(CompareRestoreAccessRequest(item: item)) } catch let failure as CommandFailure {
            throw CommandFailure(
                "'\(name)' is not restored, since the node cannot tell who would gain access: \(failure). "
                    + "To restore it unchecked, add --drop-protection")
        }
        guard !ended.isEmpty else { return }
        throw CommandFailure(
            "'\(name)' is not restored, since a protection would end: \(ended.joined(separator: "; ")). "
                + "Choose a name with the same protection, or add --drop-protection")
    }
}

extension RenamedItem {
    init(arn: String, newARN: String, tags: [Tag], keys: [KeyID?], in scope: ARNScope) {
        self.init(
            arn: arn, newARN: newARN, tags: Dictionary(tags.map { ($0.key.rawValue, $0.value) }) { first, _ in first },
            keyARNs: Set(keys + (keys.isEmpty ? [nil] : [])).map { $0?.arn(in: scope) })
    }
}
