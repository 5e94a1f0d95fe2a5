package import State

/// The commands and tables that Parameter Store adds to the replicated state.
package enum ParameterState {
    package static func description(observers: [any ParameterObserver]) -> StateDescription {
        StateDescription(
            commands: [ParameterCommand.self], answers: [ParameterAnswer.self], refusals: [ParameterFailure.self],
            tables: [.parameters, .parameterVersions, .parameterCounts, .parameterPolicies, .parameterRemovals],
            rows: [ParameterRecord.self, ParameterCounts.self], context: ParameterObserverList(observers),
            salvage: { try $0.salvageParameters() },
            listOverdueDeletions: { try $0.parameters.expired(by: $1, limit: $2) })
    }
}

extension StateTables {
    var parameters: StateTable { self[.parameters] }
    var parameterVersions: StateTable { self[.parameterVersions] }
    var parameterCounts: StateTable { self[.parameterCounts] }
    var parameterPolicies: StateTable { self[.parameterPolicies] }
}

extension TableDescription {
    /// Account and name -> sealed ``ParameterRecord``.
    package static let parameters = TableDescription(
        "parameters", snapshotOrder: 28, sweep: .parameters, verify: { try $0.parameters.verifyAll() })
    /// Parameter number, version -> sealed ``OlderVersion``. Verified with its parameter.
    static let parameterVersions = TableDescription(
        "parameterVersions", snapshotOrder: 29, sweep: .parameterVersions, verify: nil, hasRowChecksums: false)
    /// Account -> ``ParameterCounts``.
    static let parameterCounts = TableDescription("parameterCounts", snapshotOrder: 30, sweep: nil, verify: nil)
    /// Account and name -> 1, for each parameter that has policies and is no replica. The due times are in the sealed
    /// records, and ``PolicyDueTimeGroup`` indexes them in memory.
    static let parameterPolicies = TableDescription("parameterPolicies", snapshotOrder: 31, sweep: nil, verify: nil)
    /// Records of deleted parameters, kept for watchers in the layout that ``RemovalsHeader`` describes.
    static let parameterRemovals = TableDescription(
        "parameterRemovals", snapshotOrder: 32, sweep: .sealed(.parameterRemovals), verify: nil)
}

extension SweptTable {
    /// Must be swept before ``parameterVersions``, because an overwrite moves a data key there.
    static let parameters = SweptTable(rawValue: 21)
    static let parameterVersions = SweptTable(rawValue: 22)
    static let parameterRemovals = SweptTable(rawValue: 23)
}
