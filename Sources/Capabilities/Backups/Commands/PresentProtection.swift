internal import ArgumentParser
internal import CommandLine
internal import KMS
internal import Keyring
internal import ParameterStore
internal import Secrets
internal import State

extension KeyChoice: ExpressibleByArgument {
    static var help: ArgumentHelp { "The KMS key for an item whose key has changed since." }
}

/// Gives what `restore-secret` restores the item's present or last policy, tags and KMS key, so that a restore brings
/// back no revoked access.
struct PresentProtection {
    let cluster: RunningCluster
    /// A copy of the cluster's current state.
    let store: StateStore
    let keyChoice: KeyChoice?

    /// - Parameter partial: What an interrupted run has created.
    /// - Returns: Notes for the operator, and the key for the labelled versions if it is not their own.
    /// - Throws: `KeyChoice.Missing`, or `KeyFailure` if a key that the change needs cannot be used.
    func apply(to secret: inout WholeSecret, resuming partial: WholeSecret?) async throws -> (
        notes: [String], key: SecretRestoration.ReplacementKey?
    ) {
        guard let last = try await protection(of: secret, resuming: partial) else {
            return ([Self.unknownNote("policy, tags and KMS key")], nil)
        }
        let earlier = secret.protection
        var notes: [String] = []
        if last.policy != earlier.policy { notes.append("its policy has changed since, and it gets the latest") }
        if last.tags != earlier.tags { notes.append(Self.tagsNote) }
        secret.policy = last.policy
        secret.record.tags = last.tags
        guard last.kmsKeyID != earlier.kmsKeyID, keyChoice != .earlier else { return (notes, nil) }

        let material = try store.kms.material(ofKeyNamed: last.kmsKeyID, for: secret.arn.account)
        guard keyChoice == .present || material?.keyID == secret.currentKey else {
            throw KeyChoice.Missing(earlier: secret.currentKey, present: material?.keyID, in: store.scope)
        }
        // A copy under another key would bypass a disabled one.
        for key in secret.labelledKeys { _ = try store.kms.material(of: key) }
        secret.record.kmsKeyID = last.kmsKeyID
        secret.record.hasOwnKey = last.kmsKeyID != nil
        return (notes, SecretRestoration.ReplacementKey(material: material))
    }

    /// - Returns: Notes for the operator, and the parameter's present or last state if it is known.
    func applyTags(to parameter: inout WholeParameter) async throws -> (notes: [String], last: WholeParameter?) {
        let present = try store.parameters.wholeParameter(parameter.id)
        var last = present?.isLaterState(of: parameter) == true ? present : nil
        if last == nil {
            last = try await history(of: .parameter(parameter.id), since: parameter.changedAt)?
                .history(of: parameter.id).beforeDeletion
        }
        guard let tags = try last?.tags ?? store.parameters.tagsAtDeletion(of: parameter.id) ?? present?.tags else {
            return ([Self.unknownNote("tags and KMS key")], nil)
        }
        let notes = (tags == parameter.tags ? [] : [Self.tagsNote]) + (last == nil ? [Self.unknownNote("KMS key")] : [])
        parameter.tags = tags
        return (notes, last ?? present)
    }

    /// Returns the notes on changed protection, with a warning if this cluster does not descend from `source`, such as
    /// a superseded original. The present protection may then be the older one.
    func qualify(_ notes: [String], from source: StateStore) throws -> [String] {
        let position = TimelinePosition(timeline: try source.timeline().id, index: try source.committedIndex())
        guard !notes.isEmpty, try !store.timeline().includes(position) else { return notes }
        return notes + ["the backup has changes that this cluster lacks, which may be stricter; check who can read it"]
    }

    private static let tagsNote = "its tags have changed since, and it gets the latest"

    private static func unknownNote(_ attributes: String) -> String {
        "it has the backup's \(attributes), since later changes are unknown; check who can read it"
    }

    private func protection(of secret: WholeSecret, resuming partial: WholeSecret?) async throws -> SecretProtection? {
        let key = secret.record.key
        // A partly restored secret may lack its policy, or name the key of an old version.
        if let present = try store.secrets.wholeSecret(key), present.arn == secret.arn, present.arn != partial?.arn,
            !present.record.versions.isEmpty || secret.record.versions.isEmpty
        {
            return present.protection
        }
        if let protection = try store.secrets.protectionAtDeletion(of: secret) { return protection }
        let last = try await history(of: .secret(key), since: secret.record.changedAt)?.history(of: key).beforeDeletion
        return last?.secret.arn == secret.arn ? last?.secret.protection : nil
    }

    /// Reads an item's changes from the node's backup, as far back as that reaches without a gap.
    ///
    /// - Returns: Nil if there is no such backup, or it cannot be read.
    private func history(of item: ItemID, since time: Timestamp) async -> BackupHistory? {
        do {
            guard let reader = try NodeBackupReader(of: cluster),
                let range = try await reader.findSnapshot(for: .latest).catalog.ranges.last?.range
            else { return nil }
            let selection = UndoSelection(
                since: max(time, range.start), prefixes: [NameSelection(item.name)], principals: [])
            return try await BackupHistory.read(selection, from: reader, of: cluster)
        } catch {
            FileHandles.warn("the later changes of '\(item.name)' cannot be read: \(error).")
            return nil
        }
    }
}
