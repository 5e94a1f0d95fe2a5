internal import Encodings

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
        let tags = try Self.mergedTags(tags, of: PolicyRecord.self)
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
        guard let record = try policyRecord(ofPolicy: arn) else { throw PolicyRecord.notFound(arn) }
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
            let matchesUsage =
                switch usage {
                case .permissions: isAttached
                case .boundary: isBoundary
                case nil: !onlyAttached || isAttached || isBoundary
                }
            return matchesUsage && record.path.hasPrefix(pathPrefix)
        }
        var matchingRecords = scope == .local ? [] : Array(AWSPolicies.table.all).filter(matchesFilter)
        if scope != .aws {
            // The previous page may have ended with the AWS managed policy of the same name.
            let lastNameKey = request.startAfter.map { SortKey(String($0.text.prefix { $0 != " " })) }
            if let lastNameKey, let sameNamePolicy = policies[lastNameKey], matchesFilter(sameNamePolicy) {
                matchingRecords.append(sameNamePolicy)
            }
            // Collect one page, plus one record to detect a next page.
            var remainingCount = request.count + 1
            for record in policies.records(after: lastNameKey) where matchesFilter(record) {
                matchingRecords.append(record)
                remainingCount -= 1
                if remainingCount == 0 { break }
            }
        }
        return Page(request, of: matchingRecords.sorted { $0.listSortKey < $1.listSortKey }) { $0.listSortKey }.map {
            policy($0)
        }
    }

    /// Deletes a policy, which must be unused and have only one version.
    package mutating func deletePolicy(_ arn: String) throws(IdentityFailure) {
        let record = try findLocalPolicy(arn)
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
            attachmentCount: referenceCount(.attachment(record.id)),
            boundaryCount: referenceCount(.boundary(record.id)),
            updatedAt: record.versions.last?.createdAt ?? record.createdAt,
            description: record.description, tags: record.tags)
    }

    // MARK: ARNs

    /// Finds one of the account's own policies by ARN. Only these can be changed.
    func findLocalPolicy(_ arn: String) throws(IdentityFailure) -> PolicyRecord {
        guard let record = try policyRecord(ofPolicy: arn), policies[id: record.id] != nil else {
            throw PolicyRecord.notFound(arn)
        }
        return record
    }

    /// Returns the policy with that ARN, if any.
    ///
    /// - Throws: ValidationError if the ARN is malformed.
    func policyRecord(ofPolicy arn: String) throws(IdentityFailure) -> PolicyRecord? {
        guard ARN(arn) != nil else { throw .unreadableARN }
        let sortKey = SortKey(ignoringCase: String(arn.split(separator: "/").last ?? ""))
        let candidates = [policies[sortKey], AWSPolicies.table[sortKey]].compactMap { $0 }
        return candidates.first { self.arn(of: $0).asciiLowercased == arn.asciiLowercased }
    }

    func policyRecord(policyID id: String) -> PolicyRecord? { policies[id: id] ?? AWSPolicies.table[id: id] }

    func arn(ofPolicy id: String) -> String? { policyRecord(policyID: id).map { arn(of: $0) } }
}

extension PolicyRecord {
    /// The policy's position in lists. Includes the ID, since an AWS managed policy and a local one can share a name.
    var listSortKey: SortKey { SortKey("\(sortKey.text) \(id)") }
}
