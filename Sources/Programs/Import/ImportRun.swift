internal import AWSClient
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import JSON

/// Brings secrets into the cluster, one after the other, by the calls that any client may make.
///
/// What the cluster has already is compared label by label, so that a run that was interrupted is finished by the next one.
struct ImportRun {
    /// In bytes, also of a text (Secrets Manager quotas).
    private static let valueBytesMax = 65_536

    var cluster: SecretsClient
    let isDryRun: Bool
    private let overwrites: Bool

    init(into cluster: SecretsClient, isDryRun: Bool, overwrites: Bool) {
        self.cluster = cluster
        self.isDryRun = isDryRun
        self.overwrites = overwrites
    }

    /// - Throws: ``ClientFailure`` when the cluster does not answer.
    mutating func take(_ item: ImportItem) async throws -> ImportReport.Entry {
        do {
            let secret = try item.secret.get()
            try Self.check(secret, name: item.name)
            return try await place(secret, item.name)
        } catch let objection as Objection {
            return ImportReport.Entry(name: item.name, result: .refused, reason: objection.reason)
        }
    }

    /// What the cluster would refuse: a dry run must tell, and nothing may be left in the middle.
    private static func check(_ secret: ImportedSecret, name: String) throws(Objection) {
        guard SecretLimits.isName(name) else {
            throw Objection("cannot be the name of a secret: that has 1 to 512 letters, digits and characters of -/_+=.@!")
        }
        for tag in secret.tags where !(1...128).contains(tag.key.unicodeScalars.count) || tag.value.unicodeScalars.count > 256 {
            throw Objection("has a tag that is too long: a key has up to 128 characters, and a value up to 256")
        }
        guard secret.tags.count <= SecretLimits.tagsMax else {
            throw Objection("has \(secret.tags.count) tags, and a secret can have \(SecretLimits.tagsMax)")
        }
        for version in secret.versions + secret.history {
            guard version.value.bytes.count > 0 else { throw Objection("is empty, and the value of a secret has at least one character") }
            guard version.value.bytes.count <= valueBytesMax else {
                throw Objection("is too long: the value of a secret has at most \(valueBytesMax) bytes")
            }
        }
    }

    /// What the cluster would refuse in a new secret.
    private static func checkCreation(of secret: ImportedSecret, name: String) throws(Objection) {
        guard !name.contains("!") else { throw Objection("has a '!' in its name, which only AWS's own services may give to a secret") }
        for tag in secret.tags where tag.key.lowercased().hasPrefix("aws:") {
            throw Objection("has the tag '\(tag.key)', and keys that begin with 'aws:' are reserved; rename it in the source")
        }
    }

    /// What the cluster would refuse in a write to the secret that it has described.
    private static func checkChange(of found: SecretsAnswer) throws(Objection) {
        let region = found.members?["ARN"]?.text?.split(separator: ":").dropFirst(3).first.map { String($0) }
        if let primary = found.members?["PrimaryRegion"]?.text, primary != region {
            throw Objection("is a replica in this cluster; import it into its primary region, \(primary)")
        }
        guard found.members?["CrossAccountPrimary"] == nil else {
            throw Objection("is a replica of another account's secret; import it into that account")
        }
    }

    /// - Parameter labels: Those of the source and of the cluster's secret.
    private static func checkCount(of labels: Set<String>, writesHistory: Bool) throws(Objection) {
        let own = labels.subtracting([VersionPlan.currentLabel, VersionPlan.previousLabel, "AWSPENDING"])
        guard own.count <= SecretLimits.labelsMax else {
            throw Objection("would have \(own.count) labels with those in the cluster, and a secret can have \(SecretLimits.labelsMax)")
        }
        if writesHistory, own.union([passingLabel]).count > SecretLimits.labelsMax {
            throw Objection(
                "would have \(own.count + 1) labels while its history is written, and a secret can have \(SecretLimits.labelsMax); "
                    + "remove a label, or import it without --history")
        }
    }

    private mutating func place(_ secret: ImportedSecret, _ name: String) async throws -> ImportReport.Entry {
        let found = try await cluster.call("DescribeSecret") { $0.member("SecretId", name) }
        let isNew = found.code == "ResourceNotFoundException"
        if !isNew { try found.require() }
        guard found.members?["DeletedDate"] == nil else {
            throw Objection("is scheduled for deletion in the cluster; 'aws secretsmanager restore-secret' brings it back")
        }
        let secret = isNew ? secret.withImpliedPrevious : secret
        let (missing, different) = try await compare(secret, name, with: found.labels)
        if !different.isEmpty, !overwrites {
            return ImportReport.Entry(
                name: name, result: .different,
                reason: "has another value in the cluster (\(different.joined(separator: ", "))); --overwrite replaces it")
        }
        let history = try await planHistory(of: secret, name, isNew: isNew)
        if !isNew, missing.isEmpty, different.isEmpty, history == nil { return ImportReport.Entry(name: name, result: .equal) }
        if isNew { try Self.checkCreation(of: secret, name: name) } else { try Self.checkChange(of: found) }
        try Self.checkCount(of: found.labels.union(missing), writesHistory: history != nil)
        // A new current version moves AWS's labels, so the others have to be put in their places, too.
        let changed = missing + different
        let isAll = changed.contains(VersionPlan.currentLabel)
        let versions = secret.versions.filter { isAll || $0.labels.contains(where: changed.contains) }
        var writes = VersionPlan(versions.map { isAll ? $0.labels : $0.labels.filter(changed.contains) }).writes.map {
            (version: versions[$0.place], labels: $0.labels)
        }
        if isNew {
            let first = try await takeFirstVersion(from: &writes, isTagged: !secret.tags.isEmpty, name)
            if isDryRun { try await predictCreation(of: secret, name) } else { try await create(secret, with: first?.version, name) }
            if let (version, labels) = first {
                let left = try await attach(labels.filter { $0 != VersionPlan.currentLabel }, to: version, name)
                if !left.isEmpty { writes.insert((version, left), at: 0) }
            }
        }
        if isDryRun {
            try await predictWrites(writes.map(\.labels), name)
        } else {
            for (version, labels) in writes { try await write(version, labels, name) }
        }
        if let history { try await placeHistory(history, name) }
        return ImportReport.Entry(name: name, result: isNew ? .created : different.isEmpty ? .completed : .overwritten)
    }

    /// Which labels the cluster's secret does not have, and which stand there for another value.
    private mutating func compare(
        _ secret: ImportedSecret, _ name: String, with labels: Set<String>
    ) async throws -> (missing: [String], different: [String]) {
        var (missing, different): ([String], [String]) = ([], [])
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
                try answer.require()
                if answer.value != version.value { different.append(label) }
            }
        }
        return (missing, different)
    }

    /// The version that comes with CreateSecret, so that no missing right leaves a secret without a value.
    ///
    /// CreateSecret gives it no label but AWSCURRENT. So a version with more labels is left to PutSecretValue, if that is certain to be allowed.
    /// With tags it is never certain: a policy on tags applies only once the secret exists.
    private mutating func takeFirstVersion(
        from writes: inout [(version: ImportedSecret.Version, labels: [String])], isTagged: Bool, _ name: String
    ) async throws -> (version: ImportedSecret.Version, labels: [String])? {
        guard let labels = writes.first?.labels, labels.contains(VersionPlan.currentLabel) else { return nil }
        if labels.count > 1, !isTagged, try await mayWrite(labels, name) { return nil }
        return writes.removeFirst()
    }

    /// Adds labels to the version that came with CreateSecret.
    ///
    /// - Returns: The labels that the cluster has refused. A write can still give them to a copy of the version.
    private mutating func attach(_ labels: [String], to version: ImportedSecret.Version, _ name: String) async throws -> [String] {
        guard let id = version.id else { return labels }
        var left: [String] = []
        for label in labels {
            let isMoved = isDryRun ? try await mayMove(label, name) : try await move(label, to: id, name).status == 200
            if !isMoved { left.append(label) }
        }
        return left
    }

    mutating func move(_ label: String, to id: String, _ name: String) async throws -> SecretsAnswer {
        try await cluster.call("UpdateSecretVersionStage") { json in
            json.member("SecretId", name)
            json.member("VersionStage", label)
            json.member("MoveToVersionId", id)
        }
    }

    private mutating func create(_ secret: ImportedSecret, with version: ImportedSecret.Version?, _ name: String) async throws {
        let token = version?.id ?? Self.newID()
        try await cluster.call("CreateSecret") { json in
            Self.writeCreation(of: secret, name, to: &json)
            json.member("ClientRequestToken", token)
            if let version { Self.writeValue(version.value, to: &json) }
        }.require()
    }

    mutating func write(_ version: ImportedSecret.Version, _ labels: [String], _ name: String) async throws {
        // A version that is there already takes no label by a write, and another value may have its id: then a new one takes them.
        for id in [version.id ?? Self.newID(), Self.newID()] {
            let answer = try await cluster.call("PutSecretValue") { json in
                json.member("SecretId", name)
                json.member("ClientRequestToken", id)
                Self.writeValue(version.value, to: &json)
                Self.writeLabels(labels, to: &json)
            }
            if answer.code == "ResourceExistsException" { continue }
            try answer.require()
            if case .array(let taken)? = answer.members?["VersionStages"], Set(taken.compactMap(\.text)).isSuperset(of: labels) { return }
        }
        throw Objection("did not take the labels \(labels.joined(separator: ", ")); run the command again")
    }

    static func writeCreation(of secret: ImportedSecret, _ name: String, to json: inout JSONWriter) {
        json.member("Name", name)
        if let description = secret.description { json.member("Description", description) }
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

    private static func writeValue(_ value: SecretValue, to json: inout JSONWriter) {
        if value.isText { json.member("SecretString", secretText: value.bytes) } else { json.member("SecretBinary", base64: value.bytes) }
    }

    static func writeLabels(_ labels: [String], to json: inout JSONWriter) {
        json.name("VersionStages")
        json.beginArray()
        for label in labels { json.string(label) }
        json.endArray()
    }

    static func newID() -> String { UUID().uuidString.lowercased() }
}

extension SecretsAnswer {
    /// - Throws: ``Objection`` with the cluster's own words unless it did what it was asked.
    func require() throws(Objection) {
        guard status == 200 else { throw Objection("is refused by the cluster: \(refusal)") }
    }

    /// Of all versions, in the answer of DescribeSecret.
    fileprivate var labels: Set<String> {
        guard case .object(let versions)? = members?["VersionIdsToStages"] else { return [] }
        return Set(versions.flatMap { version in if case .array(let labels) = version.value { labels.compactMap(\.text) } else { [String]() } })
    }
}
