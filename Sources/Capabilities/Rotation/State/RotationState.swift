internal import ByteCodec
internal import LMDB
package import State

/// The commands and tables that rotation adds to the replicated state. ``RotationSecretObserver`` connects them to
/// secrets.
package enum RotationState {
    package static let description = StateDescription(
        commands: [SecretRotationCommand.self, FunctionCommand.self], refusals: [RotationFailure.self],
        tables: [.rotations, .functions, .code, .invocations, .alarms],
        rows: [SecretRotation.self, StoredFunction.self, CodePart.self, Invocation.self],
        salvage: { try $0.salvageRotations() })
}

extension StateTables {
    var rotations: StateTable { self[.rotations] }
    var alarms: StateTable { self[.alarms] }
}

extension TableDescription {
    /// Secret number -> sealed ``SecretRotation``.
    package static let rotations = TableDescription(
        "rotations", snapshotOrder: 17, sweep: .sealed(.rotations), verify: nil)
    /// Account and name -> sealed ``StoredFunction``.
    package static let functions = TableDescription(
        "functions", snapshotOrder: 18, sweep: .sealed(.functions), verify: nil)
    /// ``CodeID`` and part index -> sealed ``CodePart``.
    static let code = TableDescription("code", snapshotOrder: 19, sweep: .sealed(.code), verify: nil)
    /// ``InvocationKey`` -> sealed ``Invocation``.
    static let invocations = TableDescription(
        "invocations", snapshotOrder: 20, sweep: .sealed(.invocations), verify: nil)
    /// Due time -> the ``Alarm``'s rotation, invocation or upload, which the leader must handle then.
    static let alarms = TableDescription("alarms", snapshotOrder: 21, sweep: nil, verify: nil)
}

extension SweptTable {
    static let functions = SweptTable(rawValue: 9)
    static let code = SweptTable(rawValue: 10)
    static let invocations = SweptTable(rawValue: 11)
    package static let rotations = SweptTable(rawValue: 15)
}
