internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import KMS
internal import Keyring
internal import LMDB
internal import State

extension ParameterCommand: StateCommand {
    var requiresConfirmedTime: Bool { true }

    private var changesTags: Bool {
        switch self {
        case .tag, .untag: true
        case .put, .delete, .label, .unlabel, .enforcePolicies, .pruneTombstones, .restore: false
        }
    }

    func effects(in schema: Schema) -> CommandEffects {
        let ids = parameterIDs
        // The next writer builds on the parameter's settings without waiting for a commit.
        let commitMode: CommandEffects.CommitMode =
            if case .put(let put) = self, put.previousSettings == put.settings { .onDemand } else { .batched }
        return CommandEffects(
            resource: ids.first?.name.path, otherResources: ids.dropFirst().map(\.resource),
            permissions: changesTags ? .resourceAttributes : .unchanged, commit: commitMode)
    }

    var lowDiskExemption: Revocation? { changesTags ? .policy : nil }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        let values: [ParameterValue] =
            switch self {
            case .put(let put): [put.value]
            case .restore(let restore): restore.versions.map(\.value)
            case .delete, .label, .unlabel, .tag, .untag, .enforcePolicies, .pruneTombstones: []
            }
        // Reports all keys at the parameter's row, since a key rotation that rescans it also rescans its versions.
        return values.compactMap { $0.wrappedKey(of: parameterIDs[0]) }
    }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        var tagLists: [[Tag]] = []
        for id in parameterIDs { tagLists.append(try transition.store.parameters.parameter(id, in: txn)?.tags ?? []) }
        return Digest(tagsOfParameters: tagLists)
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .put(let put): return .answer(try transition.putParameter(put, in: &txn))
        case .restore(let restore): return .answer(try transition.restoreParameter(restore, in: &txn))
        case .delete(let ids, let withoutKey):
            for id in withoutKey where try transition.store.parameters.parameter(id, in: txn)?.hasCustomerKey == true {
                throw StoreFailure.accessChanged
            }
            return .answer(try transition.deleteParameters(ids, in: &txn))
        case .label(let id, let version, let labels):
            return .answer(try transition.label(id, version: version, labels, in: &txn))
        case .unlabel(let id, let version, let labels):
            return .answer(try transition.unlabel(id, version: version, labels, in: &txn))
        case .tag(let id, let tags): try transition.retag(id, adding: tags, removing: [], in: &txn)
        case .untag(let id, let keys): try transition.retag(id, adding: [], removing: keys, in: &txn)
        case .enforcePolicies(let id): try transition.enforcePolicies(of: id, in: &txn)
        case .pruneTombstones: try transition.pruneExpiredTombstones(of: ChangedParameter.self, in: &txn)
        }
        return .done
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    /// Adds the details that AWS's events report about a change. The audit record already names the parameters, because
    /// the call or its ``ParameterResource`` adds them.
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {
        guard case .answer(let answer as ParameterAnswer) = outcome else { return }
        switch (self, answer) {
        case (.put(let put), .version(let version)):
            fields.add(.versionWritten, String(version))
            fields.add(.key, put.value.keyReference)
            fields.add(.detail, put.previousSettings == nil ? "operation=Create" : "operation=Update")
            fields.add(.detail, "type=" + put.settings.type.name)
        case (.restore(let restore), .restored(let version, _)):
            fields.add(.versionWritten, String(version))
            fields.add(.key, restore.versions.last?.value.keyReference)
        case (.delete(let ids, _), .deleted(let types)):
            for case (let id, let type?) in zip(ids, types) {
                fields.add(.detail, "deleted=\(id.name.displayName) \(type.name)")
            }
        case (.label(_, _, let labels), .labelled(let version, let type, let previousVersions)):
            fields.add(.versionWritten, String(version))
            for label in labels { fields.add(.label, label) }
            fields.add(.detail, "type=" + type.name)
            for case (let label, let previousVersion?) in zip(labels, previousVersions) {
                fields.add(.detail, "moved=\(label) \(previousVersion)")
            }
        default: break
        }
    }
}

extension Command {
    static func parameters(_ command: ParameterCommand) -> Command { Command(command) }
}
