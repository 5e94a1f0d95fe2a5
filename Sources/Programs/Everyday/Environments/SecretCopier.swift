internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Import
internal import JSON
internal import RotationClient
internal import SecretReader

/// Copies one secret at a time, with a constant number of calls for each.
struct SecretCopier {
    struct Job {
        /// The position among the command's jobs.
        var index = 0
        let source: SecretMetadata
        /// The name within the source folder.
        var sourceName = ""
        /// The source's value, if it has been read already.
        var sourceVersion: FetchedVersion?
        /// The name or ARN of the copy.
        var target: String
        var targetMember: String?

        var label: String { target + (targetMember.map { "#" + $0 } ?? "") }
    }

    private typealias Entry = ImportReport.Entry

    /// The secret that a job writes to, if it exists already.
    private struct Target {
        let metadata: SecretMetadata
        /// Nil if it has no value.
        let version: FetchedVersion?
    }

    private let from: SecretLocation
    private let client: APIClient
    private let overwrites: Bool
    private let merges: Bool
    private let isDryRun: Bool
    private let dropsProtection: Bool
    private var importer: SecretImporter
    private var protections: CopyProtections

    init(
        from: SecretLocation, to: SecretLocation, protections: CopyProtections, overwrites: Bool, merges: Bool,
        dropsProtection: Bool, isDryRun: Bool
    ) {
        self.from = from
        client = to.client
        self.overwrites = overwrites
        self.merges = merges
        self.isDryRun = isDryRun
        importer = SecretImporter(into: to.client, isDryRun: isDryRun, overwrites: overwrites)
        self.protections = protections
        self.dropsProtection = dropsProtection
    }

    func isTargetDeleted(_ job: Job) async throws -> Bool {
        let description = try await client.call("DescribeSecret") { $0.member("SecretId", job.target) }
        return description.json.map(SecretMetadata.init)?.isDeleted == true
    }

    /// Adds what looks like a mistake in a job. Leaves out a job that ``copy(_:)`` refuses anyway.
    func addDoubts(about job: Job, to doubts: inout Doubts) async throws {
        // Otherwise no existing value can change.
        guard job.targetMember != nil || (overwrites && !merges) else { return }
        do {
            guard let target = try await readTarget(job.target), reasonNotToWrite(target.metadata) == nil,
                let document = target.version.flatMap({ SecretDocument(value: $0.value) })
            else { return }
            let source = try await readSource(job)
            for cause in try causes(copying: source, into: document, of: target.metadata, job) {
                doubts.add(cause, at: job.label)
            }
        } catch is InvalidValue {}
    }

    private func causes(
        copying source: FetchedVersion, into document: SecretDocument, of target: SecretMetadata, _ job: Job
    ) throws -> [String] {
        let sourceMember = try from.reference.member.map { try source.json(at: $0) }
        guard let path = job.targetMember else {
            return (sourceMember?.asValue ?? source.value).isJSONObject ? [] : [ValueDoubt.replacesObject.cause]
        }
        let place = try place(of: path, in: source)
        let (new, old) = (sourceMember ?? .secret(source.value.bytes), place.value(in: document))
        let change = MemberChange(setting: path, to: new, over: old, in: document)
        guard let old else {
            // The source's own name is no typo, and a copy within one secret may be the correction of one.
            guard path != from.reference.member, source.arn != target.arn else { return [] }
            return change.nameDoubt.map { [$0] } ?? []
        }
        guard overwrites, !old.isIdentical(to: new) else { return [] }
        let nesting =
            "the member is nested differently than its source, and would keep its place; "
            + "to move it, use 'conclave secret edit'"
        return [change.typeDoubt, place.isNestedDifferently(in: document) ? nesting : nil].compactMap { $0 }
    }

    private func place(of path: String, in source: FetchedVersion) throws -> MemberPlace {
        try from.reference.member.map { MemberPlace(path, copiedFrom: $0, in: try source.parseObject()) }
            ?? MemberPlace(path)
    }

    /// - Returns: One entry for the secret, or one for each member if members are copied.
    /// - Throws: ``ClientFailure`` if a cluster does not respond.
    mutating func copy(_ job: Job) async throws -> [ImportReport.Entry] {
        do {
            let source = try await readSource(job)
            let target = try await readTarget(job.target)
            return try await write(source, to: target, job)
        } catch let error as InvalidValue {
            return [Entry(name: job.label, result: .refused, reason: error.reason)]
        } catch let error as CommandFailure {
            return [Entry(name: job.label, result: .refused, reason: error.description)]
        } catch let error as LoginRefused {
            return [
                Entry(name: job.label, result: .refused, reason: "is kept. \(error.cause) If \(NewLoginOption.advice)")
            ]
        }
    }

    private func readSource(_ job: Job) async throws -> FetchedVersion {
        if let version = job.sourceVersion { return version }
        switch try await from.read(job.sourceName) {
        case .value(let version): return version
        case .missing, .deleted: throw InvalidValue("its source has no value")
        case .unreadable(let reason): throw InvalidValue(reason)
        }
    }

    private func readTarget(_ id: String) async throws -> Target? {
        let description = try await importer.describe(id)
        if description.code == SingleSecretClient.notFoundCode { return nil }
        guard description.status == 200, let metadata = description.json.map(SecretMetadata.init) else {
            throw InvalidValue("is refused by the cluster: \(description.refusal)")
        }
        guard !metadata.isDeleted else {
            throw InvalidValue("is scheduled for deletion; 'conclave secret restore' brings it back")
        }
        let reference = ValueReference(id: metadata.arn)
        let results = try await client.read([reference])
        do throws(ClientFailure) {
            return Target(metadata: metadata, version: try results.version(of: reference))
        } catch {
            guard error.code == SingleSecretClient.notFoundCode else { throw InvalidValue(error.description) }
            return Target(metadata: metadata, version: nil)
        }
    }

    private mutating func write(_ source: FetchedVersion, to target: Target?, _ job: Job) async throws -> [Entry] {
        let sourceMember = try from.reference.member.map { try source.json(at: $0) }
        var value = sourceMember?.asValue ?? source.value
        if let path = job.targetMember {
            guard value.isText else { throw InvalidValue("a member cannot be binary") }
            let member = JSONMember(name: path, value: sourceMember ?? .secret(value.bytes))
            let place = try place(of: path, in: source)
            if let target, let version = target.version {
                return try await writeMembers([member], at: place, to: version, of: target, job)
            }
            value = FetchedSecretValue(isText: true, bytes: try place.setting(member.value, in: SecretDocument()))
        }
        guard let target else {
            let description = sourceMember == nil ? job.source.json["Description"]?.text : nil
            let plan = try await checkProtection(job, into: nil, value)
            try await importer.create(
                job.target, value: value, description: description, keyID: plan.keyID, policy: plan.policy)
            return Self.annotated([Entry(name: job.label, result: .created)], with: plan)
        }
        var changes: String?
        if let version = target.version {
            guard version.value != value else { return [Entry(name: job.label, result: .equal)] }
            if merges {
                switch (SecretDocument(value: value), SecretDocument(value: version.value)) {
                case (let document?, .some):
                    return try await writeMembers(document.members, to: version, of: target, job)
                case (nil, nil): break
                default:
                    // The other value may be mistyped JSON, so replacing the target could remove members.
                    let reason = "cannot be merged, since only one of the two values is a JSON object"
                    return [Entry(name: job.label, result: overwrites ? .refused : .different, reason: reason)]
                }
            }
            // Formatting is no difference, unless --overwrite asks for the exact text.
            if !overwrites, version.value.isEquivalent(to: value) { return [Entry(name: job.label, result: .equal)] }
            changes = sourceMember == nil ? Self.memberChanges(Difference.between(source, version)) : nil
            if changes == nil {
                let removed = SecretImporter.removedMembers(replacing: version.value, with: value)
                if !removed.isEmpty { changes = "removes " + removed.joined(separator: ", ") }
            }
            guard overwrites else { return [keptEntry(job.label, of: target.metadata, changes: changes)] }
        }
        try checkIsWritable(target.metadata)
        try await checkLogin(in: value, for: target.metadata)
        let plan = try await checkProtection(job, into: target, value)
        try await importer.overwrite(target.metadata.arn, value: value)
        let result: ImportReport.Result = target.version == nil ? .completed : .overwritten
        return Self.annotated([Entry(name: job.label, result: result, reason: changes.map { "it " + $0 })], with: plan)
    }

    /// Writes the members as one version, without losing a concurrent change.
    ///
    /// - Parameter place: Where a single member goes; nil merges top-level members.
    private mutating func writeMembers(
        _ members: [JSONMember], at place: MemberPlace? = nil, to current: FetchedVersion, of target: Target,
        _ job: Job
    ) async throws -> [Entry] {
        let metadata = target.metadata
        var entries: [Entry] = []
        let (overwrites, merges, copier) = (overwrites, merges, self)
        /// Reports one member, and returns its new value, or nil if it stays as it is.
        func merge(_ new: JSONValue, into old: JSONValue?, path: String) -> JSONValue? {
            let name = job.target + "#" + path
            var entry = Entry(name: name, result: .created)
            if let old {
                if overwrites ? old.isIdentical(to: new) : old.isEquivalent(to: new) {
                    entry = Entry(name: name, result: .equal)
                } else if merges, case .object(let new) = new, case .object(let old) = old {
                    let changes = mergeAll(new, into: old, prefix: Difference.prefix(below: path))
                    return changes.isEmpty ? nil : .object(old.setting(changes))
                } else {
                    let change = old.kind == new.kind ? nil : "replaces \(old.typeName) with \(new.typeName)"
                    entry =
                        overwrites
                        ? Entry(name: name, result: .overwritten, reason: change.map { "it " + $0 })
                        : copier.keptEntry(name, of: metadata, changes: change)
                }
            }
            entries.append(entry)
            return entry.result.verb == nil ? nil : new
        }
        /// Returns the members that change.
        func mergeAll(_ new: [JSONMember], into old: [JSONMember], prefix: String) -> [JSONMember] {
            let oldValues = old.valuesByName
            return new.compactMap { member in
                merge(member.value, into: oldValues[Array(member.name.utf8)], path: prefix + member.name)
                    .map { JSONMember(name: member.name, value: $0) }
            }
        }
        func merged(with version: FetchedVersion) throws -> SecretBytes {
            let document: SecretDocument
            do throws(ClientFailure) { document = try SecretDocument(version) } catch {
                throw InvalidValue(error.description)
            }
            entries = []
            if let place, let member = members.first {
                guard let value = merge(member.value, into: place.value(in: document), path: member.name) else {
                    return version.value.bytes
                }
                try copier.checkIsWritable(metadata)
                return try place.setting(value, in: document)
            }
            let changes = mergeAll(members, into: document.members, prefix: "")
            guard !changes.isEmpty else { return version.value.bytes }
            try copier.checkIsWritable(metadata)
            return document.setting(changes)
        }
        let value = FetchedSecretValue(isText: true, bytes: try merged(with: current))
        guard value.bytes.count <= ValueInput.byteCountMax else { throw ValueInput.tooLongError }
        guard value != current.value else {
            return entries.isEmpty ? [Entry(name: job.label, result: .equal)] : entries
        }
        try await checkLogin(in: value, for: metadata)
        let plan = try await checkProtection(job, into: target, value)
        if isDryRun {
            try await importer.overwrite(metadata.arn, value: value)
        } else {
            var secret = SingleSecretClient(id: metadata.arn, client: client)
            _ = try await secret.update(from: current, merged)
        }
        return Self.annotated(entries, with: plan)
    }

    private func checkIsWritable(_ target: SecretMetadata) throws(InvalidValue) {
        if let reason = reasonNotToWrite(target) { throw InvalidValue(reason) }
    }

    /// Lets a dry run report the refusal that a write would get.
    private func checkLogin(in value: FetchedSecretValue, for target: SecretMetadata) async throws {
        guard isDryRun, target.hasOwnedLogin, let rule = client.loginRule else { return }
        if let refusal = try await importer.loginRefusal(of: value, by: rule, target.arn) { throw refusal }
    }

    private func reasonNotToWrite(_ target: SecretMetadata) -> String? {
        if target.isReplica { return "is a replica, which only its primary can change" }
        // The cluster guards a login that it owns, but cannot tell what another function has changed.
        guard client.loginRule != nil, !target.hasOwnedLogin else { return nil }
        // A rotation that was turned off midway may have set its password already.
        let isRotating = target.isRotationEnabled || target.pendingVersion != nil
        return isRotating ? "is rotating, so a copy changes it only with --overwrite --new-login" : nil
    }

    private func keptEntry(_ name: String, of target: SecretMetadata, changes: String? = nil) -> Entry {
        let limit = target.hasOwnedLogin && client.loginRule != nil ? ", unless that changes its rotating login" : ""
        return Entry(
            name: name, result: .different,
            reason: reasonNotToWrite(target) ?? "--overwrite \(changes ?? "replaces it")\(limit)")
    }

    /// Describes what replacing a whole JSON secret does to its members, like "adds A; removes B".
    private static func memberChanges(_ differences: [Difference]) -> String? {
        let groups: [(verb: String, differences: [Difference])] = [
            ("adds", differences.filter { $0.side == .to }),
            ("changes", differences.filter { $0.result == .different }),
            ("removes", differences.filter { $0.side == .from }),
        ]
        let phrases = groups.compactMap { verb, differences in
            let names = differences.compactMap(\.member)
            return names.isEmpty ? nil : verb + " " + names.joined(separator: ", ")
        }
        return phrases.isEmpty ? nil : phrases.joined(separator: "; ")
    }

    /// Precedes every write.
    ///
    /// - Throws: ``InvalidValue`` if a protection would end without `--drop-protection`.
    private mutating func checkProtection(_ job: Job, into target: Target?, _ value: FetchedSecretValue) async throws
        -> CopyProtections.Plan
    {
        var plan = try await protections.plan(forJob: job.index, into: target?.metadata)
        if var refusal = plan.refusal, !dropsProtection {
            if plan.isUnchecked {
                // If the write is not allowed either, the cluster's refusal says what to do.
                var probe = SecretImporter(into: client, isDryRun: true, overwrites: true)
                if let target {
                    try await probe.overwrite(target.metadata.arn, value: value)
                } else {
                    try await probe.create(job.target, value: value, description: nil)
                }
            } else if let target, target.version == nil {
                refusal += ". If an interrupted copy left the target without a value, delete it with "
                refusal += "'conclave secret delete --force', and copy again"
            }
            throw InvalidValue(refusal)
        }
        // Policies may depend on tags, which is also why a grant to write does not allow setting them.
        if !job.source.json.list("Tags").isEmpty, target?.metadata.json.list("Tags").isEmpty != false {
            plan.skipped.append("its tags")
        }
        if job.source.isRotationEnabled {
            let isNoticed = try await isCopyNoticed(job, value)
            plan.skipped.append(
                isNoticed
                    ? "its rotation, which will wait until the copy has its own database user or is deleted"
                    : "its rotation, so the copy will become outdated")
        }
        return plan
    }

    /// Whether the source's rotation finds the copy, and waits instead of ending its login. A password without its user
    /// and server may not count as a copy.
    private func isCopyNoticed(_ job: Job, _ value: FetchedSecretValue) async throws -> Bool {
        guard protections.route == .oneIdentity, from.reference.member == nil, job.targetMember == nil,
            SecretDocument(value: value) != nil || ConnectionString.matches(value.bytes)
        else { return false }
        return try await importer.describe(job.source.arn).json.map(SecretMetadata.init)?.hasOwnedLogin == true
    }

    /// Adds to the first written entry what the copy has got and what it lacks.
    private static func annotated(_ entries: [Entry], with plan: CopyProtections.Plan) -> [Entry] {
        guard let index = entries.firstIndex(where: { $0.result.verb != nil }) else { return entries }
        var entries = entries
        if let note = plan.note { entries[index].reason = entries[index].reason.map { "\($0); \(note)" } ?? note }
        if !plan.skipped.isEmpty { entries[index].skipped = plan.skipped }
        return entries
    }
}
