internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import KMS
internal import Keyring
internal import LMDB
internal import State

extension ParameterCommand: StateCommand {
    var level: FeatureLevel { .v0_9 }
    var requiresConfirmedTime: Bool { true }

    private var changesTags: Bool {
        switch self {
        case .tag, .untag: true
        case .put, .delete, .label, .unlabel, .enforcePolicies, .forgetRemovals: false
        }
    }

    func effects(in schema: Schema) -> CommandEffects {
        let all = parameters
        return CommandEffects(
            resource: all.first?.name.path, others: all.dropFirst().map(\.resource),
            rights: changesTags ? .ofResource : .unchanged, commit: .whenDue)
    }

    var revocation: Revocation? { changesTags ? .policy : nil }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        guard case .put(let put) = self, case .underDefaultKey(let value) = put.value,
            let key = WrappedKey(value.wrappedDataKey.span.bytes, in: .parameters, key: put.id.key.array)
        else { return [] }
        return [key]
    }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        var lists: [[Tag]] = []
        for id in parameters { lists.append(try transition.store.parameter(id, in: txn)?.tags ?? []) }
        return Digest(tagsOfParameters: lists)
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .put(let put): return .answer(try transition.putParameter(put, in: &txn))
        case .delete(let ids): return .answer(try transition.deleteParameters(ids, in: &txn))
        case .label(let id, let version, let labels):
            return .answer(try transition.label(id, version: version, labels, in: &txn))
        case .unlabel(let id, let version, let labels):
            return .answer(try transition.unlabel(id, version: version, labels, in: &txn))
        case .tag(let id, let tags): try transition.retag(id, adding: tags, removing: [], in: &txn)
        case .untag(let id, let keys): try transition.retag(id, adding: [], removing: keys, in: &txn)
        case .enforcePolicies(let id): try transition.enforcePolicies(of: id, in: &txn)
        case .forgetRemovals: try transition.pruneExpiredRemovals(of: ChangedParameter.self, in: &txn)
        }
        return .done
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    /// The audit record already names the parameters: see ``ParameterResource``. The details added here match what
    /// AWS's events report about a change.
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {
        guard case .answer(let answer as ParameterAnswer) = outcome else { return }
        switch (self, answer) {
        case (.put(let put), .version(let version)):
            fields.add(.versionWritten, String(version))
            fields.add(.key, put.value.keyReference)
            fields.add(.detail, put.previousSettings == nil ? "operation=Create" : "operation=Update")
            fields.add(.detail, "type=" + put.settings.type.name)
        case (.delete(let ids), .deleted(let types)):
            for case (let id, let type?) in zip(ids, types) {
                fields.add(.detail, "deleted=\(id.name.displayName) \(type.name)")
            }
        case (.label(_, _, let labels), .labelled(let version, let type, let former)):
            fields.add(.versionWritten, String(version))
            for label in labels { fields.add(.label, label) }
            fields.add(.detail, "type=" + type.name)
            for case (let label, let from?) in zip(labels, former) { fields.add(.detail, "moved=\(label) \(from)") }
        default: break
        }
    }
}

extension Command {
    static func parameters(_ command: ParameterCommand) -> Command { Command(command) }
}
