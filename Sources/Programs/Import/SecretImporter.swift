package import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import JSON

/// Imports secrets into the cluster one at a time, using only the public API.
///
/// Existing secrets are compared label by label, so that the next run completes an interrupted one.
package struct SecretImporter {
    /// The limit is in bytes, even for string values (Secrets Manager quotas).
    private static let valueBytesMax = 65_536
    private static let deletedError = InvalidValue(
        "is scheduled for deletion in the cluster; 'conclave secret restore' brings it back")

    var cluster: APIClient
    let isDryRun: Bool
    private let overwrites: Bool
    /// Whether `--overwrite` removes a member only with `--force`, as for a file.
    var removalNeedsForce = false
    var dropsProtection = false

    package init(into cluster: APIClient, isDryRun: Bool, overwrites: Bool) {
        self.cluster = cluster
        self.isDryRun = isDryRun
        self.overwrites = overwrites
    }

    /// - Throws: ``ClientFailure`` if the cluster does not respond.
    mutating func importItem(_ item: ImportItem) async throws -> ImportReport.Entry {
        do {
            let secret = try item.secret.get()
            try Self.checkLimits(secret, name: item.name)
            return try await importSecret(secret, of: item)
        } catch let error as InvalidValue {
            return ImportReport.Entry(name: item.name, result: .refused, reason: error.reason)
        }
    }

    /// Returns why ``importItem(_:)`` will refuse an item, if a limit or a scheduled deletion is the cause. An empty
    /// value is left out, since it stops no other item.
    mutating func foreseenRefusal(of item: ImportItem) async throws -> InvalidValue? {
        guard !item.hasNoValue, case .success(let secret) = item.secret else { return nil }
        do throws(InvalidValue) { try Self.checkLimits(secret, name: item.name) } catch { return error }
        let description = try await cluster.call("DescribeSecret") { $0.member("SecretId", item.name) }
        return description.json?["DeletedDate"] == nil ? nil : Self.deletedError
    }

    /// Returns the members of the cluster's secret that overwriting it with a file's item would remove. A secret that
    /// cannot be read is not overwritten either.
    mutating func membersRemoved(by item: ImportItem) async throws -> [String] {
        guard item.refusal == nil, let value = item.fileValue,
            let stored = try await cluster.call("GetSecretValue", { $0.member("SecretId", item.name) }).value
        else { return [] }
        let members = Self.removedMembers(replacing: stored, with: value)
        guard !members.isEmpty else { return [] }
        let description = try await describe(item.name)
        if case .refused = try await judgeReplacement(with: value, item.name, description: description) {
            return []
        }
        return members
    }

    /// Creates a secret with one value. A dry run only checks that this would work.
    ///
    /// - Parameter policy: A resource policy. It is stored before the value, which is never readable without it.
    /// - Throws: ``InvalidValue`` if the secret is refused; ``ClientFailure`` if the cluster does not respond.
    package mutating func create(
        _ name: String, value: FetchedSecretValue, description: String?, keyID: String? = nil, policy: String? = nil
    ) async throws {
        let version = ImportedSecret.Version(labels: [VersionPlan.currentLabel], value: value)
        let secret = ImportedSecret(description: description, keyID: keyID, versions: [version])
        try Self.checkLimits(secret, name: name)
        try Self.checkCreation(of: secret, name: name)
        if isDryRun { return try await probeCreation(of: secret, name) }
        let arn = try await create(secret, with: policy == nil ? version : nil, name)
        guard let policy else { return }
        do {
            try await cluster.call("PutResourcePolicy", isIdempotent: true) { json in
                json.member("SecretId", arn)
                json.member("ResourcePolicy", policy)
            }.requireSuccess()
            try await write(version, version.labels, arn)
        } catch let error as InvalidValue {
            throw InvalidValue("is left without a value: it \(error.reason)")
        }
    }

    /// Stores a new current version of an existing secret. A dry run only checks that this would work.
    package mutating func overwrite(_ arn: String, value: FetchedSecretValue) async throws {
        let labels = [VersionPlan.currentLabel]
        if isDryRun { return try await probeWrites([labels], arn) }
        try await write(ImportedSecret.Version(labels: labels, value: value), labels, arn)
    }

    /// Checks the cluster's limits up front, so that a dry run reports violations and no secret is left half imported.
    static func checkLimits(_ secret: ImportedSecret, name: String) throws(InvalidValue) {
        guard SecretLimits.isValidName(name) else {
            throw InvalidValue(
                "cannot be the name of a secret: that has 1 to 512 letters, digits and characters of -/_+=.@!")
        }
        for tag in secret.tags
        where !(1...128).contains(tag.key.unicodeScalars.count) || tag.value.unicodeScalars.count > 256 {
            throw InvalidValue("has a tag that is too long: a key has up to 128 characters, and a value up to 256")
        }
        guard secret.tags.count <= SecretLimits.tagsMax else {
            throw InvalidValue("has \(secret.tags.count) tags, and a secret can have \(SecretLimits.tagsMax)")
        }
        for version in secret.versions + secret.history {
            guard version.value.bytes.count > 0 else {
                throw InvalidValue("is empty, and the value of a secret has at least one character")
            }
            guard version.value.bytes.count <= valueBytesMax else {
                throw InvalidValue("is too long: the value of a secret has at most \(valueBytesMax) bytes")
            }
        }
    }

    /// Checks the rules that the cluster applies to a new secret.
    private static func checkCreation(of secret: ImportedSecret, name: String) throws(InvalidValue) {
        guard !name.contains("!") else {
            throw InvalidValue("has a '!' in its name, which only AWS's own services may give to a secret")
        }
        for tag in secret.tags where tag.key.lowercased().hasPrefix("aws:") {
            throw InvalidValue(
                "has the tag '\(tag.key)', and keys that begin with 'aws:' are reserved; rename it in the source")
        }
    }

    /// Checks that the existing secret is not a replica, which cannot be written, given its DescribeSecret response.
    private static func checkIsNotReplica(of description: SecretsAnswer) throws(InvalidValue) {
        let region = description.json?["ARN"]?.text.flatMap(ARN.init)?.region
        if let primary = description.json?["PrimaryRegion"]?.text, primary != region {
            throw InvalidValue("is a replica in this cluster; import it into its primary region, \(primary)")
        }
        guard description.json?["CrossAccountPrimary"] == nil else {
            throw InvalidValue("is a replica of another account's secret; import it into that account")
        }
    }

    /// - Parameter labels: The labels of both the source's secret and the cluster's.
    private static func checkLabelCount(of labels: Set<String>, writesHistory: Bool) throws(InvalidValue) {
        let customLabels = labels.subtracting([VersionPlan.currentLabel, VersionPlan.previousLabel, "AWSPENDING"])
        guard customLabels.count <= SecretLimits.labelsMax else {
            throw InvalidValue(
                "would have \(customLabels.count) labels with those in the cluster, and a secret can have \(SecretLimits.labelsMax)"
            )
        }
        if writesHistory, customLabels.union([temporaryLabel]).count > SecretLimits.labelsMax {
            throw InvalidValue(
                "would have \(customLabels.count + 1) labels while its history is written, and a secret can have \(SecretLimits.labelsMax); "
                    + "remove a label, or import it without --history")
        }
    }

    private mutating func importSecret(_ secret: ImportedSecret, of item: ImportItem) async throws -> ImportReport.Entry
    {
        let name = item.name
        let description = try await describe(name)
        let isNew = description.code == "ResourceNotFoundException"
        if description.code == "AccessDeniedException", item.isWholeFile {
            throw InvalidValue(
                "is refused by the cluster: \(description.refusal); with a grant on \(name)/*, give --prefix \(name)/ instead of --secret"
            )
        }
        if !isNew { try description.requireSuccess() }
        guard description.json?["DeletedDate"] == nil else { throw Self.deletedError }
        let secret = isNew ? secret.withImpliedPrevious : secret
        let (missingLabels, differingLabels, change) = try await compare(secret, name, with: description.labels)
        var keepsLogin = false
        if let change {
            switch try await judgeReplacement(with: change.new, name, description: description) {
            case .allowed: break
            case .keepsLogin: keepsLogin = true
            case .refused(let reason):
                var entry = ImportReport.Entry(name: name, result: .different, reason: reason)
                entry.isKeptForRotation = true
                return entry
            }
        }
        let removedMembers = change.map { Self.removedMembers(replacing: $0.stored, with: $0.new) } ?? []
        let removal = removedMembers.isEmpty ? nil : "removes " + removedMembers.listed(atMost: Doubts.placesMax)
        if !differingLabels.isEmpty, !overwrites {
            let needsForce = removalNeedsForce && removal != nil
            let options = needsForce ? "--overwrite --force" : "--overwrite"
            let remedy = "\(options) replaces it" + (removal.map { " and " + $0 } ?? "")
            var entry = ImportReport.Entry(
                name: name, result: .different,
                reason: "has another value in the cluster (\(differingLabels.joined(separator: ", "))); \(remedy)"
                    + (keepsLogin ? ", but keeps its rotating login" : ""))
            entry.overwriteNeedsForce = needsForce
            return entry
        }
        let history = try await planHistory(of: secret, name, isNew: isNew)
        if !isNew, missingLabels.isEmpty, differingLabels.isEmpty, history == nil {
            return ImportReport.Entry(name: name, result: .equal)
        }
        if isNew { try Self.checkCreation(of: secret, name: name) } else { try Self.checkIsNotReplica(of: description) }
        try Self.checkLabelCount(of: description.labels.union(missingLabels), writesHistory: history != nil)
        let lost =
            try await item.protections?.lost(in: isNew ? nil : description.json) { [cluster] in
                try await .init(of: name, using: cluster)
            } ?? []
        guard lost.isEmpty || dropsProtection else { throw InvalidValue(SourceProtections.refusal(losing: lost)) }
        var writes = Self.planWrites(of: secret, changedLabels: missingLabels + differingLabels)
        if isNew { try await createWithFirstVersion(secret, takenFrom: &writes, name) }
        if isDryRun {
            try await probeWrites(writes.map(\.labels), name)
        } else {
            for (version, labels) in writes { try await write(version, labels, name, keepsLogin: keepsLogin) }
        }
        if let history { try await importHistory(history, name) }
        return ImportReport.Entry(
            name: name, result: isNew ? .created : differingLabels.isEmpty ? .completed : .overwritten,
            reason: removal.map { "it " + $0 },
            skipped: (keepsLogin ? ["its login, which rotates"] : [])
                + (item.protections?.notCopied(losing: lost) ?? []))
    }

    /// Returns the top-level members of `old` that `new` lacks. Only a JSON object has members.
    package static func removedMembers(replacing old: FetchedSecretValue, with new: FetchedSecretValue) -> [String] {
        func memberNames(of value: FetchedSecretValue) -> [String] {
            var limits = JSONLimits()
            (limits.values, limits.numberBytes) = (valueBytesMax, valueBytesMax)
            guard value.isText,
                case .object(let members)? = try? JSONReader.readSecret(value.bytes.bytes, limits: limits)
            else { return [] }
            return members.map(\.name)
        }
        return Set(memberNames(of: old)).subtracting(memberNames(of: new)).sorted()
    }

    private typealias ValueChange = (stored: FetchedSecretValue, new: FetchedSecretValue)
    private typealias Write = (version: ImportedSecret.Version, labels: [String])

    private static func planWrites(of secret: ImportedSecret, changedLabels: [String]) -> [Write] {
        // A new current version moves AWS's own labels, so all other labels must be reassigned too.
        let writesAllVersions = changedLabels.contains(VersionPlan.currentLabel)
        let versions = secret.versions.filter { writesAllVersions || $0.labels.contains(where: changedLabels.contains) }
        return VersionPlan(
            versions.map { writesAllVersions ? $0.labels : $0.labels.filter(changedLabels.contains) }
        )
        .writes.map {
            (version: versions[$0.index], labels: $0.labels)
        }
    }

    /// Creates the secret, and leaves in `writes` what PutSecretValue must still write.
    private mutating func createWithFirstVersion(
        _ secret: ImportedSecret, takenFrom writes: inout [Write], _ name: String
    ) async throws {
        let firstWrite = try await takeFirstVersion(from: &writes, isTagged: !secret.tags.isEmpty, name)
        if isDryRun {
            try await probeCreation(of: secret, name)
        } else {
            try await create(secret, with: firstWrite?.version, name)
        }
        if let (version, labels) = firstWrite {
            let unattached = try await attach(labels.filter { $0 != VersionPlan.currentLabel }, to: version, name)
            if !unattached.isEmpty { writes.insert((version, unattached), at: 0) }
        }
    }

    /// Returns the labels that the cluster's secret lacks, those that point to a different value there, and both
    /// current values if they differ.
    private mutating func compare(
        _ secret: ImportedSecret, _ name: String, with labels: Set<String>
    ) async throws -> (missing: [String], different: [String], change: ValueChange?) {
        var change: ValueChange?
        var missing: [String] = []
        var different: [String] = []
        for version in secret.versions {
            for label in version.labels {
                guard labels.contains(label) else {
                    missing.append(label)
                    continue
                }
                let answer = try await cluster.call("GetSecretValue") { json in
                    json.member("SecretId", name)
                    json.member("VersionStage", label)
                }
                try answer.requireSuccess()
                guard answer.value != version.value else { continue }
                // A file's formatting is no difference, unless --overwrite asks for its exact text.
                if !overwrites, version.id == nil, answer.value?.isEquivalent(to: version.value) == true { continue }
                different.append(label)
                if label == VersionPlan.currentLabel, let stored = answer.value { change = (stored, version.value) }
            }
        }
        return (missing, different, change)
    }

    /// Picks the version to send with CreateSecret, so that a missing permission cannot leave a secret without a value.
    ///
    /// CreateSecret can only label it AWSCURRENT, so a version with more labels is left to PutSecretValue if that is
    /// certain to be allowed. With tags it is never certain, since a policy on tags applies only once the secret
    /// exists.
    private mutating func takeFirstVersion(
        from writes: inout [Write], isTagged: Bool, _ name: String
    ) async throws -> Write? {
        guard let labels = writes.first?.labels, labels.contains(VersionPlan.currentLabel) else { return nil }
        if labels.count > 1, !isTagged, try await canWrite(labels, name) { return nil }
        return writes.removeFirst()
    }

    /// Adds labels to the version that was sent with CreateSecret.
    ///
    /// - Returns: The labels that could not be added. PutSecretValue can still put them on a copy of the version.
    private mutating func attach(_ labels: [String], to version: ImportedSecret.Version, _ name: String) async throws
        -> [String]
    {
        guard let id = version.id else { return labels }
        var unattached: [String] = []
        for label in labels {
            let isMoved =
                isDryRun ? try await canMoveLabel(label, name) : try await moveLabel(label, to: id, name).status == 200
            if !isMoved { unattached.append(label) }
        }
        return unattached
    }

    mutating func moveLabel(_ label: String, to id: String, _ name: String) async throws -> SecretsAnswer {
        try await cluster.call("UpdateSecretVersionStage", isIdempotent: true) { json in
            json.member("SecretId", name)
            json.member("VersionStage", label)
            json.member("MoveToVersionId", id)
        }
    }

    /// - Returns: The new secret's ARN.
    @discardableResult
    private mutating func create(_ secret: ImportedSecret, with version: ImportedSecret.Version?, _ name: String)
        async throws -> String
    {
        let token = version?.id ?? Self.newVersionID()
        let answer = try await cluster.call("CreateSecret") { json in
            Self.writeCreation(of: secret, name, to: &json)
            json.member("ClientRequestToken", token)
            if let version { Self.writeValue(version.value, to: &json) }
        }
        try answer.requireSuccess()
        return answer.json?["ARN"]?.text ?? name
    }

    mutating func write(_ version: ImportedSecret.Version, _ labels: [String], _ name: String, keepsLogin: Bool = false)
        async throws
    {
        var (client, version) = (cluster, version)
        // With the current login, it is no longer the source's version.
        if keepsLogin, labels.contains(VersionPlan.currentLabel) { (client.loginRule, version.id) = (.keep, nil) }
        // Rewriting an existing version adds no labels, and its ID may belong to a different value. In either case,
        // retry with a new ID.
        for id in [version.id ?? Self.newVersionID(), Self.newVersionID()] {
            let answer = try await client.call("PutSecretValue") { json in
                json.member("SecretId", name)
                json.member("ClientRequestToken", id)
                Self.writeValue(version.value, to: &json)
                Self.writeLabels(labels, to: &json)
            }
            if answer.code == "ResourceExistsException" { continue }
            try answer.requireSuccess()
            if case .array(let attachedLabels)? = answer.json?["VersionStages"],
                Set(attachedLabels.compactMap(\.text)).isSuperset(of: labels)
            {
                return
            }
        }
        throw InvalidValue("did not take the labels \(labels.joined(separator: ", ")); run the command again")
    }

    static func writeCreation(of secret: ImportedSecret, _ name: String, to json: inout JSONWriter) {
        json.member("Name", name)
        if let description = secret.description { json.member("Description", description) }
        json.member("KmsKeyId", ifPresent: secret.keyID)
        writeTags(secret.tags, to: &json)
    }

    static func writeTags(_ tags: [(key: String, value: String)], to json: inout JSONWriter) {
        guard !tags.isEmpty else { return }
        json.name("Tags")
        json.beginArray()
        for tag in tags {
            json.beginObject()
            json.member("Key", tag.key)
            json.member("Value", tag.value)
            json.endObject()
        }
        json.endArray()
    }

    static func writeValue(_ value: FetchedSecretValue, to json: inout JSONWriter) {
        if value.isText {
            json.member("SecretString", secretText: value.bytes)
        } else {
            json.member("SecretBinary", base64: value.bytes)
        }
    }

    static func writeLabels(_ labels: [String], to json: inout JSONWriter) {
        json.name("VersionStages")
        json.beginArray()
        for label in labels { json.string(label) }
        json.endArray()
    }

    static func newVersionID() -> String { UUID().uuidString.lowercased() }
}

extension SecretsAnswer {
    /// - Throws: ``InvalidValue`` with the cluster's error message, unless the request succeeded.
    func requireSuccess() throws(InvalidValue) {
        if let loginRefusal { throw loginRefusal }
        guard status == 200 else { throw InvalidValue("is refused by the cluster: \(refusal)") }
    }

    /// The labels of all versions in a DescribeSecret response.
    fileprivate var labels: Set<String> {
        guard case .object(let versions)? = json?["VersionIdsToStages"] else { return [] }
        return Set(
            versions.flatMap { version in
                if case .array(let labels) = version.value { labels.compactMap(\.text) } else { [String]() }
            })
    }
}
