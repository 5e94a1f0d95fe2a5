internal import Crypto
internal import Encodings
internal import KMS
internal import Keyring
internal import Node
internal import ParameterStore
internal import Replicas
internal import Rotation
internal import Secrets
internal import State
internal import Telemetry
internal import ValueScanning

extension UndoPlanner {
    /// Limits the versions of a recreated secret. They all get new dates, so none can be evicted for a day, and a full
    /// secret would refuse every write.
    static let unlabelledVersionsMax = 50
    private static let ownersLoginNote = "it gets the current login of its owner"
    private static let defaultKeyNote = "its earlier value moves from a KMS key to the default key"

    func planSecret(_ target: SavedSecret, _ history: ItemHistory<SavedSecret>) throws -> ItemPlan {
        let record = target.secret.record
        let current = try SavedSecret.load(record.key, in: store)
        var beforeDeletion = history.beforeDeletion ?? target
        let hadNewKey = !hasSameKey(beforeDeletion, as: target)
        if keyChoice == .earlier { beforeDeletion.useKey(of: target) }
        guard record.deletion == nil else { return .leave("it was already scheduled for deletion") }
        guard let current else {
            var plan = try planCreation(of: target, beforeDeletion: beforeDeletion, resuming: nil)
            if hadNewKey { plan.widenedAttributes.append("KMS key") }
            return plan
        }
        let currentRecord = current.secret.record
        guard currentRecord.suffix == record.suffix else { return .leave(Self.reusedNameReason) }
        if currentRecord.number != record.number {
            let hasTargetValue = currentRecord.version(labelled: .current)?.id == record.version(labelled: .current)?.id
            let isEmpty = currentRecord.versions.isEmpty && currentRecord.deletion == nil
            if history.summary.isUnchangedSinceRecreation, hasTargetValue || isEmpty {
                // The restored value shows which key the first run was given.
                if hadNewKey, !isEmpty, current.secret.currentKey == target.secret.currentKey {
                    beforeDeletion.useKey(of: target)
                }
                return try planCreation(of: target, beforeDeletion: beforeDeletion, resuming: current)
            }
            if !hasSameKey(current, as: beforeDeletion),
                beforeDeletion.secret.record.hasOwnKey || isEmpty
            {
                return .leave(
                    "it was recreated, and uses \(keyName(of: current)) instead of \(keyName(of: beforeDeletion)); "
                        + "to restore its value, change the key back")
            }
            if isEmpty {
                // Keeps the rotation settings that a client has given the recreated secret.
                if current.rotation != nil { beforeDeletion.rotation = nil }
                return try planCreation(of: target, beforeDeletion: beforeDeletion, resuming: current)
            }
            guard current.secret.policy != nil || beforeDeletion.secret.policy == nil else {
                return .leave("it was restored, and has lost its policy")
            }
        }
        return try planRevert(of: current, to: target, keepingLogin: try valueKeepingLogin(of: target, history))
    }

    // MARK: A deleted secret

    /// - Parameter beforeDeletion: The secret just before its deletion, whose policy, tags, key and rotation are used.
    /// - Parameter partial: What an earlier run has created.
    private func planCreation(of target: SavedSecret, beforeDeletion: SavedSecret, resuming partial: SavedSecret?)
        throws
        -> ItemPlan
    {
        var saved = beforeDeletion
        saved.secret = target.secret
        saved.secret.policy = beforeDeletion.secret.policy
        saved.secret.record.tags = beforeDeletion.secret.record.tags
        saved.useKey(of: beforeDeletion)
        if let policy = partial?.secret.policy { saved.secret.policy = policy }
        let record = saved.secret.record
        let omittedVersions = Set(
            record.versions.filter { !$0.isLabelled }.dropLast(Self.unlabelledVersionsMax).map(\.id))
        let follower = try record.version(labelled: .current).flatMap { version in
            try followerValue(of: version, in: saved).flatMap { $0.hasNewerLogin ? (version.kind, $0.bytes) : nil }
        }
        if follower == nil, let partial, try isComplete(partial, restoring: saved, omitting: omittedVersions) {
            return ItemPlan(action: .leave)
        }

        if let version = record.version(labelled: .current) { _ = try value(of: version, in: saved.secret) }
        let material = try keyMaterial(of: record)
        let hasNewKey = record.kmsKeyID != target.secret.record.kmsKeyID
        if hasNewKey, keyChoice == nil, let key = target.secret.labelledKeys.first(where: { $0 != material?.keyID }) {
            throw KeyChoice.Missing(earlier: key, present: material?.keyID, in: store.scope)
        }
        // A scheduled deletion disables the rotation, and replicas must be removed before any deletion.
        var notes = target.restoreNotes + beforeDeletion.restoreNotes.filter { !target.restoreNotes.contains($0) }
        notes += accessDifferences(of: saved, from: target)
        if follower != nil { notes.append(Self.ownersLoginNote) }
        if hasNewKey, material == nil, !target.secret.labelledKeys.isEmpty { notes.append(Self.defaultKeyNote) }
        if saved.secret.undecryptableCount > 0 {
            notes.append(
                "\(saved.secret.undecryptableCount) of its old versions are left out: their KMS key is deleted")
        }
        if !omittedVersions.isEmpty {
            notes.append("its \(omittedVersions.count) oldest versions are left out, to leave room for new ones")
        }
        let laterVersions = beforeDeletion.secret.record.versions.filter { record.version($0.id) == nil }
        if !laterVersions.isEmpty { notes.append(ParameterRestoration.laterVersionsNote(count: laterVersions.count)) }
        if laterVersions.contains(where: { $0.labels.contains(.pending) }) {
            notes.append("its later AWSPENDING version is left out")
        }
        return ItemPlan(
            action: .recreate, restored: record.versions.isEmpty ? [] : ["value"], notes: notes,
            widenedAttributes: changedAttributes(of: saved, from: target)
        ) {
            [saved] writer in
            let restoration = SecretRestoration(saved, name: record.name, from: store.keyring, to: writer)
            restoration.omittedVersions = omittedVersions
            if hasNewKey { restoration.replacementKey = SecretRestoration.ReplacementKey(material: material) }
            if let partial { try restoration.resume(partial.secret) } else { _ = try restoration.run() }
            if let follower { try restoration.addVersion(selection.newVersionID(), follower, under: material) }
        }
    }

    private func isComplete(
        _ current: SavedSecret, restoring saved: SavedSecret, omitting omittedVersions: Set<VersionID>
    ) throws -> Bool {
        let record = current.secret.record
        let savedRecord = saved.secret.record
        let previous = record.version(labelled: .previous)
        let lacksVersion = try savedRecord.versions.contains {
            try record.version($0.id) == nil && !omittedVersions.contains($0.id)
                && saved.secret.plaintext(of: $0.id, with: store.keyring) != nil
        }
        guard !lacksVersion, previous == nil || previous?.id == savedRecord.version(labelled: .previous)?.id,
            record.kmsKeyID == savedRecord.kmsKeyID
        else { return false }
        // The policy and the rotation are written before the first version.
        return !record.versions.isEmpty
            || current.secret.policy == saved.secret.policy
                && (saved.rotation == nil || current.rotation?.settings.isEnabled == false)
    }

    // MARK: An existing secret

    /// - Parameter kept: Replaces the value of `target`.
    private func planRevert(of current: SavedSecret, to target: SavedSecret, keepingLogin kept: SecretBytes?) throws
        -> ItemPlan
    {
        let record = current.secret.record
        let targetRecord = target.secret.record
        var plan = ItemPlan(action: .revert)
        var reverted = current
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
        if let version = targetRecord.version(labelled: .current),
            case let follower = try followerValue(of: version, in: target),
            case let replacement = follower?.bytes ?? kept,
            try
                !(replacement.map { try current.currentValue(store.keyring)?.hasSameBytes(as: $0) == true }
                ?? hasValue(of: version, in: target, current))
        {
            guard !current.isRotating, follower?.isOwnerRotating != true else {
                return .leave("a rotation is under way")
            }
            let isFull = record.versions.count >= StateLimits.versionsPerSecretMax
            let evictable = record.versions.first {
                !$0.isLabelled && !labelledVersions.contains($0.id) && $0.createdAt.isOldEnoughToEvict(at: now)
            }
            // If the value cannot be restored, the rest still is, above all the cancellation of a deletion.
            do {
                let bytes = try value(of: version, in: target.secret)
                if !isFull || evictable != nil {
                    (material, update.kmsKeyID) = try key(forValueOf: target, in: current)
                    if update.kmsKeyID != nil {
                        plan.restored.append("KMS key")
                        reverted.useKey(of: target)
                    }
                    plan.widenedAttributes = changedAttributes(of: current, from: target)
                    if update.kmsKeyID != nil || material?.keyID != target.secret.currentKey {
                        plan.widenedAttributes.append("KMS key")
                    }
                    plan.restored.insert("value", at: 0)
                    newValue = (version.kind, replacement ?? bytes)
                    if kept != nil { plan.notes.append(Self.keptLoginNote) }
                    if follower?.hasNewerLogin == true { plan.notes.append(Self.ownersLoginNote) }
                    if isFull { plan.evictedVersion = evictable?.id.rawValue }
                    if material == nil, target.secret.material(of: version.id) != nil {
                        plan.notes.append(Self.defaultKeyNote)
                    }
                } else if record.version(version.id) != nil, follower?.hasNewerLogin != true, kept == nil {
                    plan.restored.insert("value", at: 0)
                    plan.notes.append("it has no room for a version, so AWSCURRENT moves back")
                    commands.append(move(.current, to: version.id, of: record))
                } else {
                    plan.notes.insert(
                        "its value is not restored: it has 100 versions, and none may be evicted before it is a day old",
                        at: 0)
                }
            } catch let failure as KeyFailure {
                plan.notes.insert("its value is not restored: its KMS key cannot be used: \(failure)", at: 0)
            }
        }
        plan.notes += remainingDifferences(of: reverted, from: target)
        guard !plan.restored.isEmpty else { return ItemPlan(action: .leave, notes: plan.notes) }
        plan.write = { [commands, update, newValue, material] writer in
            let writes = ConditionalSecretWriter(
                to: record.reference, in: record.account, changedAt: record.changedAt, writer)
            for command in commands { try writes.submit(command) }
            let time = WallClock.now
            var update = update
            update.version = newValue.map {
                writer.cipher.newVersion(
                    selection.newVersionID(), $0, of: current.secret.arn, at: time, under: material,
                    by: SecretVersion.undoAuthor)
            }
            if update.kmsKeyID != nil {
                try writes.submit(.changeSecretKey(ChangeSecretKey(update)), at: time)
            } else if update.version != nil || update.description != nil {
                try writes.submit(.updateSecret(update), at: time)
            }
        }
        return plan
    }

    /// Returns the material for the reverted value, and the secret's new `KmsKeyId` if that changes too.
    private func key(forValueOf target: SavedSecret, in current: SavedSecret) throws -> (KeyMaterial?, String?) {
        let earlierKey = target.secret.currentKey
        if keyChoice == .earlier, !usesKey(earlierKey, current) {
            let name =
                usesKey(earlierKey, target) ? target.secret.protection.kmsKeyID : earlierKey?.arn(in: store.scope)
            return (try earlierKey.flatMap { try store.kms.material(of: $0) }, name ?? "")
        }
        let material = try keyMaterial(of: current.secret.record)
        if keyChoice == nil, let earlierKey, earlierKey != material?.keyID {
            throw KeyChoice.Missing(earlier: earlierKey, present: material?.keyID, in: store.scope)
        }
        return (material, nil)
    }

    private func changedAttributes(of current: SavedSecret, from target: SavedSecret) -> [String] {
        let (present, earlier) = (current.secret.protection, target.secret.protection)
        return (present.policy == earlier.policy ? [] : ["policy"]) + (present.tags == earlier.tags ? [] : ["tags"])
    }

    private func accessDifferences(of current: SavedSecret, from target: SavedSecret) -> [String] {
        let record = current.secret.record
        let targetRecord = target.secret.record
        var notes: [String] = []
        if current.secret.policy != target.secret.policy {
            notes.append("its policy \(current.secret.policy == nil ? "was deleted" : "changed"), and is not restored")
        }
        if record.tags ?? [] != targetRecord.tags ?? [] { notes.append("its tags changed, and are not restored") }
        if !hasSameKey(current, as: target) {
            notes.append(
                "its KMS key changed from \(keyName(of: target)) to \(keyName(of: current)), and is not restored")
        }
        return notes
    }

    private func keyName(of saved: SavedSecret) -> String { saved.secret.record.kmsKeyID ?? "the default key" }

    /// Returns the labels that were added or moved, and that a revert does not move back.
    private func remainingLabels(of record: SecretRecord, from target: SecretRecord) -> [StagingLabel] {
        // AWSPREVIOUS follows every new value, including that of an undo.
        let hasNewValue = record.version(labelled: .current)?.id != target.version(labelled: .current)?.id
        return record.versions.flatMap { version in
            version.labels.filter { label in
                let targetID = target.version(labelled: label)?.id
                guard targetID != version.id, label != .current else { return false }
                return label == .previous ? !hasNewValue : label == .pending || targetID == nil
            }
        }
    }

    private func remainingDifferences(of current: SavedSecret, from target: SavedSecret) -> [String] {
        let record = current.secret.record
        let targetRecord = target.secret.record
        var notes = accessDifferences(of: current, from: target)
        notes += remainingLabels(of: record, from: targetRecord).map {
            "its label '\($0.rawValue)' was added or moved, and is not restored"
        }
        var settings = current.rotation?.settings
        // A first binding is nobody's change.
        if target.rotation?.settings.boundLogin == nil { settings?.boundLogin = nil }
        if target.rotation?.settings.isEnabled == true, settings?.isEnabled == false {
            notes.append(SavedSecret.pausedRotationNote)
        } else if settings?.withoutRegion != target.rotation?.settings.withoutRegion {
            notes.append("its rotation settings changed, and are not restored")
        }
        if target.replicaRole == .primary, current.replicaRole != .primary {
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

    private func hasValue(of version: SecretVersion, in target: SavedSecret, _ current: SavedSecret) throws -> Bool {
        guard let currentVersion = current.secret.record.version(labelled: .current),
            currentVersion.kind == version.kind
        else {
            return false
        }
        if currentVersion.id == version.id, currentVersion.createdAt == version.createdAt { return true }
        guard let targetValue = try target.secret.plaintext(of: version.id, with: store.keyring),
            let currentValue = try current.secret.plaintext(of: currentVersion.id, with: store.keyring)
        else { return false }
        return targetValue.withUnsafeBytes { bytes in currentValue.withUnsafeBytes { $0.elementsEqual(bytes) } }
    }

    /// - Throws: `KeyFailure` unless the version's key is enabled, since a copy under another key would bypass that.
    private func value(of version: SecretVersion, in secret: WholeSecret) throws -> SecretBytes {
        if let key = secret.material(of: version.id)?.keyID { _ = try store.kms.material(of: key) }
        guard let value = try secret.plaintext(of: version.id, with: store.keyring) else {
            throw KeyFailure.notFound("it is deleted")
        }
        return value
    }

    /// Returns the material for the secret's new versions; nil for the default key.
    private func keyMaterial(of record: SecretRecord) throws -> KeyMaterial? {
        record.hasOwnKey ? try store.kms.material(ofKeyNamed: record.kmsKeyID, for: record.account) : nil
    }

    /// Whether the secret's new versions get `key`, which is nil for the default key.
    private func usesKey(_ key: KeyID?, _ saved: SavedSecret) -> Bool {
        guard let key else { return !saved.secret.record.hasOwnKey }
        return (try? keyMaterial(of: saved.secret.record))?.keyID == key
    }

    /// A replica names its key by an alias, so the same key may have two names.
    private func hasSameKey(_ saved: SavedSecret, as other: SavedSecret) -> Bool {
        saved.secret.protection.kmsKeyID == other.secret.protection.kmsKeyID
            || (try? keyMaterial(of: other.secret.record))?.keyID.map { usesKey($0, saved) } == true
    }
}

extension SavedSecret {
    fileprivate mutating func useKey(of other: SavedSecret) {
        secret.record.kmsKeyID = other.secret.record.kmsKeyID
        secret.record.hasOwnKey = other.secret.record.hasOwnKey
    }
}

extension RotationSettings {
    /// A new primary rotates with its own copy of the function, whose ARN differs only before the account.
    fileprivate var withoutRegion: RotationSettings {
        var settings = self
        settings.function = ARN(function).map { "\($0.account):\($0.resource)" } ?? function
        // A request to end a login is no setting, and no undo ends it.
        settings.ending = nil
        return settings
    }
}
