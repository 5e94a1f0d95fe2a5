internal import API
internal import AuditRecords
internal import AuditTrail
internal import Operator
internal import State

/// What a reader of the trails needs to know from the node that it queries: whether auditing is off, and which actions
/// exist.
struct TrailSetting: Codable, Sendable {
    let isOff: Bool
    /// The names of the API's operations, as they appear in records.
    let actions: [String]
    /// The names of operator commands and system events.
    let otherActions: [String]

    /// Distinguishes a mistyped action from one that has no records. The API accepts any name; the commands refuse.
    ///
    /// - Returns: A hint with similar names; nil if `text` is a known name or a pattern, or if the node did not supply
    ///   all names.
    func typoHint(about text: String) -> String? {
        guard !actions.isEmpty else { return nil }
        let action = ActionName(text)
        let knownActions = actions + otherActions
        guard !TextPattern.hasWildcard(action.name),
            !knownActions.contains(where: { $0.lowercased() == action.name.lowercased() })
        else { return nil }
        let nearest = action.suggestions(among: knownActions).joined(separator: " or ")
        return "'\(text)' is not an action that Conclave knows. "
            + (nearest.isEmpty
                ? "Give a whole name, such as GetSecretValue, or a pattern, such as 'Get*'."
                : "Did you mean \(nearest)?")
    }
}

extension TrailSetting {
    init(on node: NodeContext) throws {
        isOff = try node.trail?.recording.isOn != true && node.store.auditSwitch()?.isOn != true
        actions = (try? node.services())?.offeredServices.flatMap(\.operations).map { $0.name } ?? []
        otherActions = node.auditActions.map { $0.rawValue }
    }
}

struct GetTrailSettingRequest: AdminRequest {
    static let path = ["trailSetting"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 10 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> TrailSetting { try TrailSetting(on: node) }
}
