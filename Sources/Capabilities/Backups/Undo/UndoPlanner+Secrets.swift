internal import Crypto
internal import KMS
internal import Keyring
internal import Node
internal import Replicas
internal import Rotation
internal import Secrets
internal import State
internal import Telemetry

extension UndoPlanner {
    func planSecret(_ target: SavedSecret, _ history: ItemHistory<SavedSecret>) throws -> ItemPlan {
        let record = target.secret.record
        let present = try store.savedSecret(record.key)
        let last = history.beforeDeletion ?? target
        guard (present ?? last).replicaRole != .replica else {
            return .leave("it is a replica, which follows its primary")
        }
        guard record.deletion == nil else { return .leave("it was already scheduled for deletion") }
        guard let present else { return try planCreation(of: target, last: last, resuming: nil) }
        let presentRecord = present.secret.record
        guard presentRecord.suffix == record.suffix else { return .leave(Self.reusedNameReason) }
        if presentRecord.number != record.number {
            let hasTargetValue = presentRecord.version(labelled: .current)?.id == record.version(labelled: .current)?.id
            if history.facts.isRestored && hasTargetValue
                || presentRecord.versions.isEmpty && presentRecord.deletion == nil
            {
                return try planCreation(of: target, last: last, resuming: present)
            }
            guard present.secret.policy != nil || last.secret.policy == nil else {
                return .leave("it was restored, and has lost its policy")
            }
        }
        return try planRevert(of: present, to: target)
    }

    // MARK: A deleted secret

    /// - Parameter last: The secret just before its deletion, whose policy, tags, key and rotation are used.
    /// - Parameter partial: What an earlier run has created.
    private func planCreation(of target: SavedSecret, last: SavedSecret, resuming partial: SavedSecret?) throws
        -> ItemPlan
    {
        var saved = last
        saved.secret = target.secret
        saved.secret.policy = last.secret.policy
        saved.secret.record.tags = last.secret.record.tags
        saved.secret.record.kmsKeyID = last.secret.record.kmsKeyID
        saved.secret.record.hasOwnKey = last.secret.record.hasOwnKey
        if let partial, isComplete(partial, restoring: saved) { return ItemPlan(action: .leave) }

        let record = saved.secret.record
        if let current = record.version(labelled: .current) { _ = try value(of: current, in: saved.secret) }
        let material = try keyMaterial(of: record)
        let hasNewKey = record.kmsKeyID != target.secret.record.kmsKeyID
        // A scheduled deletion disables the rotation, and replicas must be removed before any deletion.
        var notes = target.restoreNotes + last.restoreNotes.filter { !target.restoreNotes.contains($0) }
        if saved.secret.undecryptableCount > 0 {
            notes.append(
                "\(saved.secret.undecryptableCount) of its old versions are left out: their KMS key is deleted")
        }
        if let pending = last.secret.record.version(labelled: .pending), record.version(pending.id) == nil {
            notes.append("its later AWSPENDING version is left out")
        }
        return ItemPlan(action: .recreate, restored: record.versions.isEmpty ? [] : ["value"], notes: notes) {
            [saved] writer in
            var restoration = SecretRestoration(saved, name: record.name, from: store.keyring, to: writer)
            if hasNewKey { restoration.laterKey = SecretRestoration.LaterKey(material: material) }
            if let partial { try restoration.resume(partial.secret.record) } else { _ = try restoration.run() }
        }
    }

    private func isComplete(_ present: SavedSecret, restoring saved: SavedSecret) -> Bool {
        let record = present.secret.record
        let savedRecord = saved.secret.record
        let previous = record.version(labelled: .previous)
        guard record.versions.count >= savedRecord.versions.count - saved.secret.undecryptableCount,
            previous == nil || previous?.id == savedRecord.version(labelled: .previous)?.id,
            record.kmsKeyID == savedRecord.kmsKeyID
        else { return false }
        // The policy and the rotation are written before the first version.
        return !record.versions.isEmpty
            || present.secret.policy == saved.secret.policy
                && present.rotation?.settings.isEnabled == saved.rotation.map { _ in false }
    }

    // MARK: An existing secret

    private func planRevert(of present: SavedSecret, to target: SavedSecret) throws -> ItemPlan {
        let record = present.secret.record
        let targetRecord = target.secret.record
        var plan = ItemPlan(action: .revert, notes: remainingDifferences(of: present, from: target))
        var commands: [Command] = []
        if record.deletion != nil {
            plan.restored.append("scheduled deletion")
            commands.append(.restoreSecret(record.reference))
        }
        var labelledVersions: Set<VersionID> = []
        for version in targetRecord.versions {
            for label in version.labels where !StagingLabel.builtIn.contains(label) {
                guard record.version(labelled: label)?.id != version.id else { continue }
                guard record.version(version.id) != nil else {
                    plan.notes.append("the version that had the label '\(label.rawValue)' is gone")
                    continue
                }
                plan.restored.append("label \(label.rawValue)")
                commands.append(move(label, to: version.id, of: record))
                labelledVersions.insert(version.id)
            }
        }
        var update = UpdateSecret(secret: record.reference)
        if record.description != targetRecord.description {
            plan.restored.append("description")
            update.description = targetRecord.description ?? ""
        }
        var newValue: (kind: ValueKind, bytes: SecretBytes)?
        var material: KeyMaterial?
        if let version = targetRecord.version(labelled: .current), try !hasValue(of: version, in: target, present) {
            guard !present.isRotating else { return .leave("a rotation is under way") }
            plan.restored.insert("value", at: 0)
            newValue = (version.kind, try value(of: version, in: target.secret))
            material = try keyMaterial(of: record)
            if record.versions.count >= StateLimits.versionsPerSecretMax {
                plan.evictedVersion =
                    record.versions.first {
                        !$0.isLabelled && !labelledVersions.contains($0.id) && $0.createdAt.isOldEnoughToEvict(at: now)
                    }?.id.rawValue
                if plan.evictedVersion == nil {
                    guard record.version(version.id) != nil else {
                        return .leave("it has 100 versions, and none may be evicted before it is a day old")
                    }
                    plan.notes.append("it has no room for a version, so AWSCURRENT moves back")
                    commands.append(move(.current, to: version.id, of: record))
                    newValue = nil
                }
            }
        }
        guard !plan.restored.isEmpty else { return ItemPlan(action: .leave, notes: plan.notes) }
        plan.write = { [commands, update, newValue, material] writer in
            let writes = SecretWrites(to: record.reference, in: record.account, changedAt: record.changedAt, writer)
            for command in commands { try writes.submit(command) }
            let time = WallClock.now
            var update = update
            update.version = newValue.map {
                writer.cipher.newVersion(
                    selection.newVersionID(), $0, of: present.secret.arn, at: time, under: material,
                    by: UndoSelection.author)
            }
            if update.version != nil || update.description != nil { try writes.submit(.updateSecret(update), at: time) }
        }
        return plan
    }

    private func remainingDifferences(of present: SavedSecret, from target: SavedSecret) -> [String] {
        let record = present.secret.record
        let targetRecord = target.secret.record
        var notes: [String] = []
        if present.secret.policy != target.secret.policy { notes.append("its changed policy stays") }
        if record.tags ?? [] != targetRecord.tags ?? [] { notes.append("its changed tags stay") }
        if record.kmsKeyID != targetRecord.kmsKeyID { notes.append("its changed KMS key stays") }
        if target.rotation?.settings.isEnabled == true, present.rotation?.settings.isEnabled == false {
            notes.append(SavedSecret.pausedRotationNote)
        } else if present.rotation?.settings != target.rotation?.settings {
            notes.append("its changed rotation settings stay")
        }
        if target.replicaRole == .primary, present.replicaRole != .primary {
            notes.append("its replicas are not restored")
        }
        if targetRecord.versions.isEmpty, !record.versions.isEmpty { notes.append("it had no value then") }
        return notes
    }

    private func move(_ label: StagingLabel, to version: VersionID, of record: SecretRecord) -> Command {
        .updateSecretVersionStage(
            UpdateSecretVersionStage(
                secret: record.reference, stage: label, moveTo: version, removeFrom: record.version(labelled: label)?.id
            ))
    }

    // MARK: Values

    private func hasValue(of version: SecretVersion, in target: SavedSecret, _ present: SavedSecret) throws -> Bool {
        guard let current = present.secret.record.version(labelled: .current), current.kind == version.kind else {
            return false
        }
        if current.id == version.id, current.createdAt == version.createdAt { return true }
        guard let targetValue = try target.secret.plaintext(of: version.id, with: store.keyring),
            let presentValue = try present.secret.plaintext(of: current.id, with: store.keyring)
        else { return false }
        return targetValue.withUnsafeBytes { bytes in presentValue.withUnsafeBytes { $0.elementsEqual(bytes) } }
    }

    /// - Throws: `KeyFailure` unless the version's key is enabled, since a copy under another key would bypass that.
    private func value(of version: SecretVersion, in secret: WholeSecret) throws -> SecretBytes {
        if let key = secret.material(of: version.id).flatMap({ KeyGeneration(reference: $0.reference) })?.key {
            _ = try store.material(ofKeyNamed: key.arn(in: store.scope), for: key.account)
        }
        guard let value = try secret.plaintext(of: version.id, with: store.keyring) else {
            throw KeyFailure.notFound("it is deleted")
        }
        return value
    }

    /// Returns the material for the secret's new versions; nil for the default key.
    private func keyMaterial(of record: SecretRecord) throws -> KeyMaterial? {
        record.hasOwnKey ? try store.material(ofKeyNamed: record.kmsKeyID, for: record.account) : nil
    }
}
