internal import Replicas
internal import State

/// Sorts the differences between the restored state and the later one into the lists.
extension UndoneChanges {
    /// The attributes of a secret or parameter, besides its policy, that decide who may read or use it.
    private static let accessAttributes = ["KMS key", "request to end a login", "tags", "type", "withheld values"]

    mutating func add(_ states: StateComparison) throws {
        var accessKeys = AccessKeyComparison()
        try states.forEachChange { table, restored, later in
            accessKeys.add(kept: restored, discarded: later)
            guard var difference = Difference(kept: restored, discarded: later) else { return }
            switch table {
            case "secrets", "parameters": addItem(difference, restored, later)
            case "accounts", "identities": rights.append(difference)
            case "keys": kms.append(difference)
            case _ where difference.type == "resource-policy":
                difference.attributes = nil
                rights.append(difference)
            default: settings.append(difference)
            }
        }
        for difference in accessKeys.differences {
            switch difference.effects {
            case [.accessKeyRevived]: reactivatedAccessKeys.append(difference)
            case [.accessKeyLost]: lostAccessKeys.append(difference)
            default: rights.append(difference)
            }
        }
    }

    private mutating func addItem(_ item: Difference, _ restored: RowSummary?, _ later: RowSummary?) {
        func part(_ effect: Difference.Effect, _ change: Difference.Change? = nil, attributes: [String]? = nil)
            -> Difference
        {
            Difference(
                type: item.type, name: item.name, change: change ?? item.change, attributes: attributes,
                versions: effect == .valueLost ? item.versions : nil, effects: [effect])
        }
        func isNew(_ attribute: String) -> Bool {
            later?.attributes[attribute] != nil && later?.attributes[attribute] != restored?.attributes[attribute]
        }
        if let restored, case let old = restored.attributes["policy"], case let new = later?.attributes["policy"],
            old != new
        {
            var policy = part(.accessMayWiden, old == nil ? .created : new == nil ? .deleted : .changed)
            policy.type = "resource-policy"
            rights.append(policy)
        }
        if let names = item.attributes?.filter(Self.accessAttributes.contains), !names.isEmpty {
            rights.append(part(.accessMayWiden, attributes: names))
        }
        if item.effects.contains(.deletionReverted) {
            deletions.append(part(.deletionReverted, item.change == .replaced ? .replaced : .deleted))
        }
        if isNew("last rotation") || isNew("running rotation") {
            return rotations.append(part(.passwordRotated, isNew("last rotation") ? .rotated : .rotating))
        }
        if item.effects.contains(.valueLost) { values.append(part(.valueLost)) }
        if item.type == "secret" { otherSecrets += 1 } else { parameters += 1 }
    }
}
