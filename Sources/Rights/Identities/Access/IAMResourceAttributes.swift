/// The attributes of an IAM resource that policy conditions can test.
package struct IAMResourceAttributes: Sendable {
    /// The full ARN, including the path that requests omit.
    package let arn: String
    /// The tags for `aws:ResourceTag`.
    package let tags: [IAMTag]
    /// The ARN of a user's or role's permissions boundary, for `iam:PermissionsBoundary`.
    package let permissionsBoundary: String?
}

extension AccountIdentities {
    /// - Parameter arn: Any ARN, with or without its path. If the resource does not exist, the result has only the ARN.
    package func resourceAttributes(of arn: String) -> IAMResourceAttributes {
        let arn = canonicalARN(policy: arn) ?? canonicalARN(provider: arn) ?? withPath(arn)
        let record = record(arn)
        return IAMResourceAttributes(
            arn: arn, tags: record?.tags ?? [],
            permissionsBoundary: (record as? any BoundaryHolding)?.boundary.flatMap { self.arn(ofPolicy: $0) })
    }

    /// Returns a managed policy's ARN in its stored case. IAM lookups ignore case, but policies that refer to the ARN
    /// do not.
    ///
    /// - Returns: Nil if no such policy exists.
    package func canonicalARN(policy arn: String) -> String? {
        (try? policyRecord(ofPolicy: arn)).flatMap { $0 }.map { self.arn(of: $0) }
    }

    private func record(_ arn: String) -> (any Taggable)? {
        let sortKey = SortKey(ignoringCase: String(arn.split(separator: "/").last ?? ""))
        let candidates: [(any NamedRecord & Taggable)?] = [
            users[sortKey], roles[sortKey], policies[sortKey], instanceProfiles[sortKey],
        ]
        return candidates.compactMap { $0 }.first { self.arn(of: $0) == arn } ?? (try? findProvider(arn))
    }
}
