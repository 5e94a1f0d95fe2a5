package struct ManagedPolicy: Hashable, Sendable {
    package let identity: Identity
    /// The default version's ID, such as `v1`.
    package let defaultVersion: String
    /// The number of users, groups and roles that the policy is attached to.
    package let attachmentCount: Int
    /// The number of users and roles that use the policy as their permissions boundary.
    package let boundaryCount: Int
    /// When the newest version was created.
    package let updatedAt: Int64
    package let description: String?
    package let tags: [IAMTag]
}

/// Selects AWS managed policies, the account's own, or both.
package enum PolicyScope: String, CaseIterable, Sendable {
    case all = "All"
    case aws = "AWS"
    case local = "Local"
}

/// How a managed policy is used.
package enum PolicyUsage: String, CaseIterable, Sendable {
    case permissions = "PermissionsPolicy"
    case boundary = "PermissionsBoundary"
}

/// Managed policies (iam-api.md 6.2). They are identified by ARN, ignoring case.
extension AccountIdentities {
    package mutating func createPolicy(
        _ name: String, path: String = "/", document: String, description: String? = nil, tags: [IAMTag] = [],
        id: String, at now: Int64
    ) throws(IdentityFailure) -> ManagedPolicy {
        let tags = try Self.merged(tags, of: PolicyRecord.self)
        let document = try validatedVersionDocument(document)
        try checkCanCreate(PolicyRecord.self, name)
        let record = PolicyRecord(
            name: name, path: path, id: id, createdAt: now,
            description: description?.isEmpty == true ? nil : description,
            versions: [.init(number: 1, createdAt: now, document: document)], defaultVersion: 1, newestVersion: 1,
            tags: tags)
        put(record)
        return policy(record)
    }

    package func policy(_ arn: String) throws(IdentityFailure) -> ManagedPolicy {
        guard let record = try record(ofPolicy: arn) else { throw PolicyRecord.missing(arn) }
        return policy(record)
    }

    /// - Parameter onlyAttached: Lists only policies that are in use, whether attached or as a boundary.
    /// - Parameter usage: Lists only policies that are used in this way.
    package func policies(
        _ request: PageRequest, scope: PolicyScope = .all, pathPrefix: String = "/", onlyAttached: Bool = false,
        usage: PolicyUsage? = nil
    ) -> Page<ManagedPolicy> {
        func matchesFilter(_ record: PolicyRecord) -> Bool {
            let isAttached = isReferenced(.attachment(record.id))
            let isBoundary = isReferenced(.boundary(record.id))
            let isWanted =
                switch usage {
                case .permissions: isAttached
                case .boundary: isBoundary
                case nil: !onlyAttached || isAttached || isBoundary
                }
            return isWanted && record.path.hasPrefix(pathPrefix)
        }
        var matching = scope == .local ? [] : Array(AWSPolicies.all.all).filter(matchesFilter)
        if scope != .aws {
            // The previous page may have ended with the AWS managed policy of the same name.
            let last = request.start.map { SortKey(String($0.text.prefix { $0 != " " })) }
            if let last, let same = policies[last], matchesFilter(same) { matching.append(same) }
            // Collect one page, plus one record to detect a next page.
            var remaining = request.count + 1
            for record in policies.records(after: last) where matchesFilter(record) {
                matching.append(record)
                remaining -= 1
                if remaining == 0 { break }
            }
        }
        return Page(request, of: matching.sorted { $0.listSortKey < $1.listSortKey }) { $0.listSortKey }.map {
            policy($0)
        }
    }

    /// Deletes a policy, which must be unused and have only one version.
    package mutating func deletePolicy(_ arn: String) throws(IdentityFailure) {
        let record = try findPolicy(arn)
        guard !isReferenced(.attachment(record.id)), !isReferenced(.boundary(record.id)) else {
            throw IdentityFailure(.deleteConflict, "Cannot delete a policy attached to entities.")
        }
        guard record.versions.count == 1 else {
            throw IdentityFailure(
                .deleteConflict,
                "This policy has more than one version. Before you delete a policy, you must delete the policy's versions. The default version is "
                    + "deleted with the policy.")
        }
        remove(record)
    }

    func policy(_ record: PolicyRecord) -> ManagedPolicy {
        ManagedPolicy(
            identity: identity(record), defaultVersion: PolicyVersion.id(record.defaultVersion),
            attachmentCount: count(.attachment(record.id)),
            boundaryCount: count(.boundary(record.id)), updatedAt: record.versions.last?.createdAt ?? record.createdAt,
            description: record.description, tags: record.tags)
    }

    // MARK: ARNs

    /// Finds one of the account's own policies by ARN. Only these can be changed.
    func findPolicy(_ arn: String) throws(IdentityFailure) -> PolicyRecord {
        guard let record = try record(ofPolicy: arn), policies[id: record.id] != nil else {
            throw PolicyRecord.missing(arn)
        }
        return record
    }

    /// Returns the policy with that ARN, if any.
    ///
    /// - Throws: ValidationError if the ARN is malformed.
    func record(ofPolicy arn: String) throws(IdentityFailure) -> PolicyRecord? {
        let fields = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard fields.count == 6, fields[0] == "arn" else { throw .unreadableARN }
        let sortKey = SortKey(ignoringCase: String(arn.split(separator: "/").last ?? ""))
        let candidates = [policies[sortKey], AWSPolicies.all[sortKey]].compactMap { $0 }
        return candidates.first { self.arn(of: $0).foldingCase == arn.foldingCase }
    }

    func record(policyID id: String) -> PolicyRecord? { policies[id: id] ?? AWSPolicies.all[id: id] }

    func arn(ofPolicy id: String) -> String? { record(policyID: id).map { arn(of: $0) } }
}

extension PolicyRecord {
    /// The policy's position in lists. Includes the ID, since an AWS managed policy and a local one can share a name.
    var listSortKey: SortKey { SortKey("\(sortKey.text) \(id)") }
}
