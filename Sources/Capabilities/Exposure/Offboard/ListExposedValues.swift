internal import CommandLine
internal import API
internal import Access
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import Encodings
internal import Identities
internal import Node
internal import Operator
internal import ParameterStore
internal import Processes
internal import Rotation
internal import Secrets
internal import State

/// Lists the values that a person has read or written and that may still work, and the access keys and grants that
/// they created. Each page covers a part of the audit trail, so several pages may list the same value.
///
/// Over the API it covers the calls made in the caller's account, and that account's resources. It compares only the
/// values that the caller may read; otherwise a caller who may write could store guesses and have them tested.
struct ListExposedValues: AdminQuery {
    struct Value: Codable, Sendable {
        let arn: String
        let account: String
        let name: String
        var state: ExposedValue.State
        var lastSeen: String
        /// Why the cluster cannot rotate the value now; nil if it can.
        let notRotatableReason: String?
        /// The secret whose rotation replaces this value; nil unless the value is a follower.
        var ownerArn: String?
        /// True if only a rotation ends the access; otherwise nil.
        var isPersonalLogin: Bool?
        /// True for one of the ``AssumedLogins`` that no record shows; otherwise nil.
        var isAssumed: Bool?
        /// True if the end of the person's rights starts the rotation; otherwise nil.
        var rotatesByItself: Bool?
    }

    /// Personal logins that count as read, without a record.
    struct AssumedLogins: Codable, Sendable {
        /// Keeps one request small.
        static let countPerQueryMax = 250

        var arns: [String]
        /// In milliseconds since 1970.
        let until: Int64
    }

    struct Key: Codable, Sendable {
        let accessKeyId: String
        /// The user's ARN.
        let user: String
        let isActive: Bool
        let createdAt: String
    }

    struct Answer: Codable, PagedAnswer, Sendable {
        var values: [Value] = []
        /// Returned instead of `values` for a query with `patterns`. Their `lastSeen` is the end of the trail's gap.
        var possibleValues: [Value]?
        /// The names of the shared logins that the person knew, rotated or not. Their sessions may still be open.
        var sharedLogins: [String]?
        /// What the rotations that have ended the person's personal logins have to tell.
        var rotationRemarks: [RotationRemark]?
        /// The names of the secrets that the person knew, and that are gone. Their values may still work elsewhere.
        var deletedSecrets: [String]?
        var accessKeys: [Key] = []
        /// The grants that the person gave or changed.
        var givenGrants: [PersonAccess.Grant]?
        /// How far back the audit trail reaches. Only on the first page, and nil if it has no records.
        var trailStart: String?
        /// Sentences about missing audit records and unreadable resources.
        var warnings: [String] = []
        /// Whether values may be missing from the list; `warnings` has the causes.
        var isIncomplete = false
        var nextToken: String?
    }

    static let name = "ListExposedValues"
    static let cost = CostClass.scan
    static let requiresQuorum = true
    /// Limits the resources whose versions one page decrypts.
    static let resourcesPerPageMax = 500
    /// Each name is compared with every record.
    private static let nameCountMax = 20

    let subject: String?
    let sessionNames: [String]
    /// With these members of a ``PossibleAccess``, the query lists what the person could have read unrecorded.
    var account: String?
    var patterns: [String]?
    /// With this member of a ``PersonAccess``, the query lists those of the logins that are not rotated since.
    var assumedLogins: AssumedLogins?
    var nextToken: String?

    func send(_ node: AdminClient) throws -> Answer { try node.query(self) }

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        let names = sessionNames + [subject].compactMap { $0 }
        guard (1...Self.nameCountMax).contains(names.count), names.allSatisfy({ $0.utf8.count <= 300 }) else {
            throw CommandFailure("give the subject and the session names that DescribePerson returns")
        }
        if let patterns { return try await possibleValues(matching: patterns, for: viewer, on: node) }
        if let assumedLogins { return try await values(of: assumedLogins, for: viewer, on: node) }
        let person = PersonNames(subject: subject, sessionNames: sessionNames)
        let account = viewer.account?.description
        var scanner = try await TrailScanner(on: node, for: viewer, isLaterPage: nextToken != nil)
        var accessedValues = AccessedValues()
        var createdKeys: [String: Timestamp] = [:]
        var givenGrants = GivenGrants()
        let start = try nextToken.map { try PageCursor.decode(TrailScanner.Positions.self, $0) }
        var query = person.query
        // The question covers all time, so every gap counts.
        query.since = 0
        let next = try await scanner.scanPage(query, from: start) { entry in
            let fields = entry.record.fields
            // The first account of a record is the caller's.
            guard person.isCaller(in: fields), account == nil || fields[.account] == account else { return true }
            accessedValues.add(entry.record)
            givenGrants.add(fields)
            if fields[.action] == "CreateAccessKey", let id = fields.values(.issuedKey).last {
                createdKeys[id] = Timestamp(millisecondsSince1970: entry.record.time)
            }
            return accessedValues.byARN.count + createdKeys.count + givenGrants.count < Self.resourcesPerPageMax
        }
        try await node.member.stateHandle.catchUpUnlessStalled()
        let services = try node.services()
        var page = try await runBlocking { [accessedValues, createdKeys, givenGrants] in
            var page = Self.page(of: accessedValues, for: viewer, services)
            for index in page.values.indices where page.values[index].isPersonalLogin == true {
                page.values[index].rotatesByItself = true
            }
            page.accessKeys = try Self.keys(createdKeys, services)
            page.givenGrants = try givenGrants.remaining(at: services.now()) {
                try services.identities.account($0)?.identities
            }
            return page
        }
        if nextToken == nil {
            page.trailStart = await scanner.reach().start.map(Self.text)
            page.warnings += try await scanner.interruptions(since: nil)
            try await scanner.addRegionGaps(for: query)
        }
        page.warnings += scanner.gaps.sentences
        page.isIncomplete = scanner.isOff || !page.warnings.isEmpty
        page.nextToken = next.map(PageCursor.encode)
        return page
    }

    private func values(of logins: AssumedLogins, for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        let services = try node.services()
        guard logins.arns.count <= AssumedLogins.countPerQueryMax, (0...Int64.max / 2).contains(logins.until) else {
            throw CommandFailure("give the logins as DescribePerson returns them")
        }
        try await node.member.stateHandle.catchUpUnlessStalled()
        let arns = await viewer.describableARNs(among: logins.arns)
        return try await runBlocking {
            var accessed = AccessedValues()
            for arn in arns where try services.state.store.exposure.loginKind(of: arn) == .personal {
                accessed.add(.anything(until: Timestamp(millisecondsSince1970: logins.until)), of: arn)
            }
            var page = Self.page(of: accessed, for: viewer, services)
            for index in page.values.indices { page.values[index].isAssumed = true }
            return page
        }
    }

    static func page(of accessedValues: AccessedValues, for viewer: Viewer, _ services: Services) -> Answer {
        let store = services.state.store
        var accessed = accessedValues.byARN.filter { arn, _ in
            viewer.account == nil
                || viewer.account == store.exposure.secretKey(of: arn)?.account
                    ?? ParameterID(arn: arn)?.account
        }
        var (values, unreadableARNs) = store.exposure.exposedValues(accessed) {
            viewer.mayReadValues(of: $0, in: store)
        }
        for (arn, versions) in accessed {
            do {
                guard let owner = try store.exposure.exposedOwner(ofFormerFollower: arn, versions) else { continue }
                values[owner.arn] = [values[owner.arn], owner].compactMap { $0 }.min { $0.state < $1.state }
                accessed[owner.arn] = accessed[owner.arn] ?? versions
            } catch { if !unreadableARNs.contains(arn) { unreadableARNs.append(arn) } }
        }
        var page = Answer()
        for (arn, versions) in accessed {
            let loginKind = try? store.exposure.loginKind(of: arn)
            if loginKind == .shared, let key = store.exposure.secretKey(of: arn) {
                page.sharedLogins = (page.sharedLogins ?? []) + [key.name.rawValue]
            }
            guard let value = values.removeValue(forKey: arn) else {
                if loginKind == .personal, !unreadableARNs.contains(arn) {
                    do {
                        if let remark = try store.exposure.rotationRemark(on: arn) {
                            page.rotationRemarks = (page.rotationRemarks ?? []) + [remark]
                        }
                    } catch { unreadableARNs.append(arn) }
                }
                if let name = try? store.exposure.nameIfDeleted(arn) {
                    page.deletedSecrets = (page.deletedSecrets ?? []) + [name]
                }
                continue
            }
            guard let rotatability = try? Rotatability(of: value.arn, services) else {
                unreadableARNs.append(arn)
                continue
            }
            page.values.append(
                Value(
                    arn: value.arn, account: value.account.description, name: value.name, state: value.state,
                    lastSeen: text(versions.lastAccessedAt), notRotatableReason: rotatability.notRotatableReason,
                    ownerArn: (try? store.exposure.owner(ofFollower: arn)).map {
                        "\(store.secrets.arn(of: $0.record))"
                    },
                    isPersonalLogin: loginKind == .personal ? true : nil))
        }
        page.warnings = unreadableARNs.map { "The person may know \($0), which this node cannot read." }
        return page
    }

    /// Returns those of the keys that still exist.
    private static func keys(_ creationTimes: [String: Timestamp], _ services: Services) throws -> [Key] {
        try creationTimes.compactMap { id, createdAt in
            guard let account = AccessKeyID.account(of: id).flatMap({ AccountID($0) }),
                let key = try services.identities.account(account)?.identities.signingKey(id)
            else { return nil }
            return Key(accessKeyId: id, user: key.user.arn, isActive: key.isActive, createdAt: text(createdAt))
        }
    }

    static func text(_ time: Timestamp) -> String {
        UTCTime(millisecondsSince1970: time.millisecondsSince1970).text.prefix(19) + "Z"
    }
}
