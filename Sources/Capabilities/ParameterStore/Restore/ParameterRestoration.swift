internal import ByteCodec
internal import Crypto
internal import KMS
package import Keyring
internal import Secrets
package import State

/// Plans the commands that return a parameter to an earlier state.
package struct ParameterRestoration: Sendable {
    /// The parameter cannot be restored.
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String
    }

    package struct Plan: Sendable {
        /// What the commands restore. If this is empty, there are no commands.
        package var restored: [String] = []
        /// Differences that remain.
        package var notes: [String] = []
        /// The attributes through which the restored value may have more readers than before.
        package var widenedAttributes: [String] = []
        /// The version that the limit of 100 evicts.
        package var evictedVersion: Int64?
        package var versionCount = 0
        package var lostVersionCount = 0
        /// Encrypts the values with the running cluster's keys, and returns the commands.
        package var commands: @Sendable (Keyring, Timestamp) throws -> [Command] = { _, _ in [] }
    }

    /// Limits the versions, labels and tags of one command, so that it fits into a log entry of 256 KiB.
    private static let commandBytesMax = 224 << 10

    private let saved: WholeParameter
    /// Has the KMS keys, and the cluster's keys for both the saved and the current values.
    private let store: StateStore
    private let now: Timestamp
    private let keyChoice: KeyChoice?

    package init(_ saved: WholeParameter, keysIn store: StateStore, at now: Timestamp, keyChoice: KeyChoice? = nil) {
        self.keyChoice = keyChoice
        self.saved = saved
        self.store = store
        self.now = now
    }

    // MARK: A deleted parameter

    /// Plans to create the parameter with its versions, their numbers and their labels.
    ///
    /// - Parameter beforeDeletion: The parameter just before its deletion, whose tags, policies and key are used.
    /// - Parameter latest: Instead of that, a state from which only the key is used, and the store that has the key.
    /// - Throws: ``KeyChoice/Missing``, ``Refusal`` or `KeyFailure`.
    package func planCreation(
        as id: ParameterID, beforeDeletion: WholeParameter? = nil,
        keyOf latest: (parameter: WholeParameter, store: StateStore)? = nil
    ) throws -> Plan {
        var newest = saved.record.currentVersion
        var newestMaterial = try material(of: newest)
        var notes: [String] = []
        if let latest, case let version = latest.parameter.record.currentVersion, version.key != newest.key,
            version.settings.type == .secureString, try requireKeyChoice(present: version) == .present
        {
            if let key = newest.key { _ = try latest.store.kms.material(of: key) }
            newest.settings.useEncryption(of: version.settings)
            newestMaterial = try version.key.flatMap { try latest.store.kms.material(of: $0) }
        }
        var widened: [String] = []
        if let beforeDeletion {
            let deletedVersion = beforeDeletion.record.currentVersion
            try requireUsableKey(of: newest)
            if deletedVersion.expiration ?? now >= now {
                newest.policies = deletedVersion.policies
            } else {
                notes.append("its last Expiration policy has passed, and is left out")
            }
            if !newest.policies.isEmpty { newest.settings.tier = .advanced }
            let isEncrypted = deletedVersion.settings.type == .secureString
            let hasNewKey = isEncrypted && deletedVersion.key != newest.key
            if hasNewKey, newest.key != nil { _ = try requireKeyChoice(present: deletedVersion) }
            if hasNewKey { widened.append("KMS key") }
            if beforeDeletion.tags != saved.tags { widened.append("tags") }
            if isEncrypted, !hasNewKey || keyChoice != .earlier {
                try requireUsableKey(of: deletedVersion)
                newest.settings.useEncryption(of: deletedVersion.settings)
                newestMaterial = try material(of: deletedVersion)
                notes += encryptionChange(from: saved.record.currentVersion, to: deletedVersion)
            }
            notes += remainingDifferences(tags: beforeDeletion.record.tags, policiesOf: newest)
            let laterCount = deletedVersion.number - newest.number
            if laterCount > 0 { notes.append(Self.laterVersionsNote(count: Int(laterCount))) }
        }
        if let expiration = newest.expiration, expiration <= now {
            guard beforeDeletion == nil else { throw Refusal(description: "its Expiration policy has deleted it") }
            newest.policies = []
        }
        let tags = (beforeDeletion ?? saved).record.tags
        let olderVersions = try olderVersionsThatFit(beside: newest, tags)
        let numbers = Set(olderVersions.map(\.number) + [newest.number])
        let labels = saved.record.labels.filter { numbers.contains($0.version) }
        var plan = Plan(
            restored: ["value"], notes: notes, widenedAttributes: widened, versionCount: numbers.count,
            lostVersionCount: saved.versions.count - numbers.count)
        if newest.policies.isEmpty, beforeDeletion == nil, !saved.record.currentVersion.policies.isEmpty {
            plan.notes.append("its policies are removed, since it has expired")
        }
        if plan.lostVersionCount > 0 {
            plan.notes.append(
                "\(plan.lostVersionCount) of its old versions are left out: their KMS key is deleted, or they exceed 224 KiB"
            )
        }
        plan.commands = { [newest, newestMaterial] keyring, _ in
            var current = newest
            current.value = try encrypt(saved.record.currentVersion, id, current.createdAt, newestMaterial, keyring)
            let versions = try olderVersions.map { version in
                var copy = version
                copy.value = try encrypt(version, id, version.createdAt, try material(of: version), keyring)
                return copy
            }
            return [
                .parameters(
                    .restore(ParameterRestore(id: id, versions: versions + [current], labels: labels, tags: tags)))
            ]
        }
        return plan
    }

    /// Prefers labelled versions, then newer ones.
    private func olderVersionsThatFit(beside newest: ParameterVersion, _ tags: [Tag]) throws -> [ParameterVersion] {
        let labelledNumbers = Set(saved.record.labels.map(\.version))
        let rank = { (version: ParameterVersion) in (labelledNumbers.contains(version.number) ? 1 : 0, version.number) }
        var bytes: [UInt8] = []
        bytes.write(newest)
        bytes.write(labels: saved.record.labels)
        bytes.write(list: tags) { $0.write($1) }
        return try saved.olderVersions.sorted { rank($0) > rank($1) }.filter { version in
            if let generation = version.value.generation, try store.kms.material(generation) == nil { return false }
            bytes.write(version)
            return bytes.count <= Self.commandBytesMax
        }.sorted { $0.number < $1.number }
    }

    // MARK: An existing parameter

    /// Plans a new version with the saved value and settings, and moves the saved labels back.
    ///
    /// - Parameter keepsKey: Whether a SecureString keeps its type and key, as after it was recreated with its last key.
    package func planRevert(of existing: WholeParameter, author: String, keepsKey: Bool) throws -> Plan {
        let savedVersion = saved.record.currentVersion
        let latestVersion = existing.record.currentVersion
        let hasNewKey = latestVersion.key != savedVersion.key
        let keepsKey = hasNewKey ? keyChoice.map { $0 == .present } ?? keepsKey : keepsKey
        let keySource = keepsKey && latestVersion.settings.type == .secureString ? latestVersion : savedVersion
        var version = savedVersion
        version.settings.useEncryption(of: keySource.settings)
        // An advanced parameter cannot return to the standard tier.
        if latestVersion.settings.tier == .advanced { version.settings.tier = .advanced }
        var plan = Plan()
        if try !hasSameValue(as: latestVersion) { plan.restored.append("value") }
        if version.settings != latestVersion.settings { plan.restored.append("settings") }
        if version.description ?? "" != latestVersion.description ?? "" { plan.restored.append("description") }
        let writesVersion = !plan.restored.isEmpty
        var record = existing.record
        if writesVersion {
            try requireUsableKey(of: savedVersion)
            let dropsKey = [savedVersion.key, latestVersion.key].contains { $0 != nil && $0 != keySource.key }
            if dropsKey { _ = try requireKeyChoice(present: latestVersion) }
            try requireUsableKey(of: keySource)
            if hasNewKey { plan.widenedAttributes.append("KMS key") }
            if latestVersion.settings.type == .secureString, version.settings.type != .secureString {
                plan.widenedAttributes.append("type")
            }
            if existing.tags != saved.tags { plan.widenedAttributes.append("tags") }
            plan.notes += encryptionChange(from: latestVersion, to: keySource)
            if keepsKey { plan.notes += encryptionChange(from: savedVersion, to: keySource) }
            version.number = latestVersion.number + 1
            version.author = author
            version.policies = latestVersion.policies.map(\.forNextVersion)
            record.currentVersion = version
            if record.retainedVersions.lowerBound > 1 { plan.evictedVersion = record.retainedVersions.lowerBound - 1 }
        }
        restoreLabels(in: &record, of: existing, &plan)
        if let label = record.labels.first(where: { $0.version == plan.evictedVersion }) {
            throw Refusal(description: "it has 100 versions, and the oldest has the label '\(label.name)'")
        }
        plan.notes += remainingDifferences(tags: existing.record.tags, policiesOf: latestVersion)
        for label in existing.record.labels where saved.record.version(labelled: label.name) == nil {
            plan.notes.append("its label '\(label.name)' was added or moved, and is not restored")
        }
        guard !plan.restored.isEmpty else { return plan }
        plan.commands = { [version, labels = record.labels] keyring, time in
            var versions: [ParameterVersion] = []
            if writesVersion {
                versions = [version]
                versions[0].createdAt = time
                versions[0].value = try encrypt(savedVersion, existing.id, time, try material(of: keySource), keyring)
            }
            let restore = ParameterRestore(
                id: existing.id, expectedChangeIndex: existing.changeIndex, versions: versions, labels: labels, tags: []
            )
            return [.parameters(.restore(restore))]
        }
        return plan
    }

    /// Labels that were added later stay. A label of the saved value follows that value if its version is evicted.
    private func restoreLabels(in record: inout ParameterRecord, of existing: WholeParameter, _ plan: inout Plan) {
        let savedTimes = Dictionary(saved.versions.map { ($0.number, $0.createdAt) }) { first, _ in first }
        let keptNumbers = Set(existing.versions.filter { savedTimes[$0.number] == $0.createdAt }.map(\.number))
        for var label in saved.record.labels {
            if !keptNumbers.contains(label.version) || label.version == plan.evictedVersion {
                guard label.version == saved.record.currentVersion.number else {
                    if record.version(labelled: label.name) != label.version {
                        plan.notes.append("the version that had the label '\(label.name)' is gone")
                    }
                    continue
                }
                label.version = record.currentVersion.number
            }
            guard record.version(labelled: label.name) != label.version else { continue }
            guard record.labels(of: label.version).count < ParameterRecord.labelsPerVersionMax else {
                plan.notes.append("version \(label.version) has no room for the label '\(label.name)'")
                continue
            }
            record.labels = record.labels.filter { $0.name != label.name } + [label]
            plan.restored.append("label \(label.name)")
        }
    }

    // MARK: Notes

    /// The note for versions that were written between the restored time and a deletion.
    package static func laterVersionsNote(count: Int) -> String {
        "\(count) later version\(count == 1 ? " is" : "s are") left out; 'snapshot restore-secret --at' restores them"
    }

    private func remainingDifferences(tags: [Tag], policiesOf version: ParameterVersion) -> [String] {
        var notes: [String] = []
        if tags != saved.record.tags { notes.append("its tags changed, and are not restored") }
        if version.policies.map(\.rule) != saved.record.currentVersion.policies.map(\.rule) {
            notes.append("its policies changed, and are not restored")
        }
        return notes
    }

    /// Returns a note if the versions differ in type or KMS key.
    private func encryptionChange(from old: ParameterVersion, to new: ParameterVersion) -> [String] {
        guard old.settings.type != new.settings.type || old.key != new.key else {
            return []
        }
        func describe(_ version: ParameterVersion) -> String {
            guard version.settings.type == .secureString else { return version.settings.type.name }
            return "SecureString under " + (version.key?.arn(in: store.scope) ?? "the default key")
        }
        return ["it becomes a \(describe(new)) instead of a \(describe(old))"]
    }

    // MARK: Values

    private func hasSameValue(as other: ParameterVersion) throws -> Bool {
        let version = saved.record.currentVersion
        guard version.value != other.value else { return true }
        if let generation = other.value.generation, try store.kms.material(generation) == nil { return false }
        let (savedValue, otherValue) = (try plaintext(of: version), try plaintext(of: other))
        return savedValue.withUnsafeBytes { bytes in otherValue.withUnsafeBytes { $0.elementsEqual(bytes) } }
    }

    private func material(of version: ParameterVersion) throws -> KeyMaterial? {
        guard let generation = version.value.generation else { return nil }
        guard let material = try store.kms.material(generation) else {
            throw Refusal(description: "its KMS key is deleted")
        }
        return material
    }

    /// - Throws: `KeyFailure` if the key is disabled, pending deletion or deleted.
    private func requireUsableKey(of version: ParameterVersion) throws {
        if let key = version.key { _ = try store.kms.material(of: key) }
    }

    private func requireKeyChoice(present: ParameterVersion) throws(KeyChoice.Missing) -> KeyChoice {
        if let keyChoice { return keyChoice }
        throw KeyChoice.Missing(earlier: saved.record.currentVersion.key, present: present.key, in: store.scope)
    }

    private func plaintext(of version: ParameterVersion) throws -> SecretBytes {
        try version.plaintext(of: saved.id.arn(in: store.scope), under: try material(of: version), store.keyring)
    }

    private func encrypt(
        _ version: ParameterVersion, _ id: ParameterID, _ time: Timestamp, _ material: KeyMaterial?, _ keyring: Keyring
    ) throws -> ParameterValue {
        ParameterValue(
            encrypting: try plaintext(of: version), for: id.arn(in: store.scope), at: time, under: material, keyring)
    }
}

extension ParameterVersion {
    /// Nil for the default key, and for a value that is not a SecureString.
    fileprivate var key: KeyID? { value.generation?.key }
}

extension ParameterSettings {
    fileprivate mutating func useEncryption(of other: ParameterSettings) {
        // The valid data types depend on the type.
        if type != other.type { dataType = other.dataType }
        type = other.type
        keyID = other.keyID
    }
}

extension Outcome {
    /// The number of versions that the cluster left out of a restored parameter, because their KMS key is deleted.
    package var lostParameterVersionCount: Int {
        guard case .answer(let answer as ParameterAnswer) = self, case .restored(_, let count) = answer else {
            return 0
        }
        return Int(clamping: count)
    }
}

extension StoreFailure {
    /// Why a parameter's command was refused; nil for other failures.
    package var parameterRefusalText: String? {
        guard case .refusal(let failure as ParameterFailure) = self else { return nil }
        return switch failure {
        case .alreadyExists: "it exists in the cluster, and stays as it is"
        case .notFound, .outdated, .versionNotFound: "it has changed meanwhile"
        case .tierIsFull(let tier): "its account has no room for another \(tier.name) parameter"
        case .oldestVersionHasLabel: "it has 100 versions, and the oldest has a label"
        case .isReplica(let region): "it is a replica, which follows its primary in \(region)"
        case .tooManyLabels, .tooManyTags: "it would have too many labels or tags"
        }
    }

    package var isParameterNameTaken: Bool { self == .parameter(.alreadyExists) }
}
