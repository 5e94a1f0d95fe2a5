package import State

/// What parameters add to the replicated state.
package enum ParameterState {
    package static let description = StateDescription(
        commands: [ParameterCommand.self], answers: [ParameterAnswer.self], refusals: [ParameterFailure.self],
        tables: [.parameters, .parameterVersions, .parameterCounts, .parameterPolicies, .parameterRemovals],
        salvage: { try $0.salvageParameters() }, overdue: { try $0.expiredParameters(by: $1, limit: $2) })
}

extension StateTables {
    var parameters: StateTable { self[.parameters] }
    var parameterVersions: StateTable { self[.parameterVersions] }
    var parameterCounts: StateTable { self[.parameterCounts] }
    var parameterPolicies: StateTable { self[.parameterPolicies] }
}

extension TableDescription {
    /// Account and name -> sealed ``ParameterRecord``.
    static let parameters = TableDescription("parameters", place: 28, sweep: .parameters, verify: { try $0.openAllParameters() })
    /// Parameter number, version -> sealed ``OlderVersion``. Verified with its parameter.
    static let parameterVersions = TableDescription("parameterVersions", place: 29, sweep: .parameterVersions, verify: nil, isMirrored: false)
    /// Account -> ``ParameterCounts``.
    static let parameterCounts = TableDescription("parameterCounts", place: 30, sweep: nil, verify: nil)
    /// Account and name -> 1, of the parameters that have policies. The times are in the sealed records. See ``PolicyGroup``.
    static let parameterPolicies = TableDescription("parameterPolicies", place: 31, sweep: nil, verify: nil)
    /// What watchers are told of deleted parameters: see ``Removals``.
    static let parameterRemovals = TableDescription("parameterRemovals", place: 32, sweep: .sealed(.parameterRemovals), verify: nil)
}

extension SweptTable {
    /// Before ``parameterVersions``: an overwrite moves a data key there.
    static let parameters = SweptTable(rawValue: 21)
    static let parameterVersions = SweptTable(rawValue: 22)
    static let parameterRemovals = SweptTable(rawValue: 23)
}
