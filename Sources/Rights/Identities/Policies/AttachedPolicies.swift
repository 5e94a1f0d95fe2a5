internal import Encodings

/// A managed policy as it appears in a list of attachments.
package struct AttachedPolicy: Hashable, Sendable {
    package let name: String
    package let arn: String
}

/// Attaching managed policies to users, groups and roles (iam-api.md 6.2).
extension AccountIdentities {
    /// Succeeds even if the policy is already attached.
    package mutating func attachPolicy(_ arn: String, to holder: PolicyHolder) throws(IdentityFailure) {
        guard isPolicyARN(arn) else { throw IdentityFailure(.validationError, "ARN \(arn) is not valid.") }
        var record = try find(holder)
        guard let policy = try self.policyRecord(ofPolicy: arn) else { throw .notAttachable(arn) }
        guard !record.attachedPolicies.contains(policy.id) else { return }
        try type(of: record).attachmentQuota.check(record.attachedPolicies.count + 1)
        record.attachedPolicies.append(policy.id)
        put(record)
    }

    package mutating func detachPolicy(_ arn: String, from holder: PolicyHolder) throws(IdentityFailure) {
        let policy = try self.policyRecord(ofPolicy: arn)
        var record = try find(holder)
        guard let position = record.attachedPolicies.firstIndex(where: { $0 == policy?.id }) else {
            throw PolicyRecord.notFound(arn)
        }
        record.attachedPolicies.remove(at: position)
        put(droppingUnusedMarks(of: record))
    }

    package func attachedPolicies(
        of holder: PolicyHolder, _ request: PageRequest, pathPrefix: String = "/"
    ) throws(IdentityFailure) -> Page<AttachedPolicy> {
        let records = attachedRecords(of: try find(holder)).filter { $0.path.hasPrefix(pathPrefix) }
        return Page(request, of: records) { $0.listSortKey }.map { attachedPolicy($0) }
    }

    func attachedRecords(of record: any PolicyHolding) -> [PolicyRecord] {
        record.attachedPolicies.compactMap { self.policyRecord(policyID: $0) }.sorted {
            $0.listSortKey < $1.listSortKey
        }
    }

    func attachedPolicy(_ record: PolicyRecord) -> AttachedPolicy {
        AttachedPolicy(name: record.name, arn: arn(of: record))
    }

    /// Whether an ARN has the form of a policy ARN.
    func isPolicyARN(_ arn: String) -> Bool {
        ARN(arn).map { $0.service == "iam" && $0.resource.hasPrefix("policy/") } ?? false
    }
}

/// Permissions boundaries: one managed policy that caps what an identity's other policies can grant (iam-api.md 6.3).
extension AccountIdentities {
    /// - Parameter arn: The boundary policy, or nil to remove the boundary.
    package mutating func setBoundary(_ arn: String?, ofUser name: String) throws(IdentityFailure) {
        // AWS uses a different not-found message for this operation.
        guard let record = users[SortKey(ignoringCase: name)] else { throw .notFound("User \(name) was not found.") }
        try setBoundary(arn, of: record)
    }

    /// - Parameter arn: The boundary policy, or nil to remove the boundary.
    package mutating func setBoundary(_ arn: String?, ofRole name: String) throws(IdentityFailure) {
        try setBoundary(arn, of: try find(RoleRecord.self, name))
    }

    private mutating func setBoundary(_ arn: String?, of record: some BoundaryHolding) throws(IdentityFailure) {
        var record = record
        if arn == nil, record.boundary == nil { throw .notFound("Principal \(record.id) does not have scope") }
        record.boundary = try arn.map(boundaryID)
        put(record)
    }

    /// Resolves a boundary policy's ARN to its unique ID.
    func boundaryID(_ arn: String) throws(IdentityFailure) -> String {
        guard isPolicyARN(arn) else { throw IdentityFailure(.invalidInput, "ARN \(arn) is not valid.") }
        guard let policy = try policyRecord(ofPolicy: arn) else {
            throw .notFound("Scope ARN: \(arn) does not exist or is not attachable.")
        }
        return policy.id
    }
}
