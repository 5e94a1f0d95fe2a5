package struct PolicyVersion: Hashable, Sendable {
    /// The version ID, such as `v1`.
    package let id: String
    package let isDefault: Bool
    package let createdAt: Int64
    package let document: String

    static func id(_ number: Int) -> String { "v\(number)" }
}

/// Versions of managed policies: up to five, of which only the default is in effect (iam-api.md 6.2).
extension AccountIdentities {
    package mutating func createPolicyVersion(
        _ arn: String, document: String, asDefault isDefault: Bool, at now: Int64
    ) throws(IdentityFailure) -> PolicyVersion {
        guard var record = try policyRecord(ofPolicy: arn), policies[id: record.id] != nil else {
            throw .notAttachable(arn)
        }
        let document = try validatedVersionDocument(document)
        guard record.versions.count < Quota.versionsPerPolicyMax else {
            throw IdentityFailure(
                .limitExceeded,
                "A managed policy can have up to 5 versions. Before you create a new version, you must delete an existing version."
            )
        }
        guard (record.versions.map(\.document) + [document]).fitsInRecord else { throw .documentsTooLong }
        record.newestVersion += 1
        if isDefault { record.defaultVersion = record.newestVersion }
        let version = PolicyRecord.Version(number: record.newestVersion, createdAt: now, document: document)
        record.versions.append(version)
        put(record)
        return self.version(version, of: record)
    }

    package func policyVersion(_ id: String, of arn: String) throws(IdentityFailure) -> PolicyVersion {
        let (record, position) = try findVersion(id, of: arn)
        return version(record.versions[position], of: record)
    }

    /// Lists the versions, newest first.
    package func policyVersions(_ arn: String, _ request: PageRequest) throws(IdentityFailure) -> Page<PolicyVersion> {
        guard let record = try policyRecord(ofPolicy: arn) else { throw .notAttachable(arn) }
        return Page(request, of: record.versions.reversed()) { version in
            // The sort key descends with the version number, and always has the same number of digits.
            SortKey(String(UInt64.max - UInt64(version.number)))
        }.map { version($0, of: record) }
    }

    package mutating func setDefaultPolicyVersion(_ id: String, of arn: String) throws(IdentityFailure) {
        var (record, position) = try findLocalVersion(id, of: arn)
        record.defaultVersion = record.versions[position].number
        put(record)
    }

    package mutating func deletePolicyVersion(_ id: String, of arn: String) throws(IdentityFailure) {
        var (record, position) = try findLocalVersion(id, of: arn)
        guard record.versions[position].number != record.defaultVersion else {
            throw IdentityFailure(.deleteConflict, "Cannot delete the default version of a policy.")
        }
        record.versions.remove(at: position)
        put(record)
    }

    /// Validates the document of a new policy version.
    func validatedVersionDocument(_ text: String) throws(IdentityFailure) -> PolicyDocument {
        let document = try PolicyDocument(identityPolicy: text)
        try Quota.policySize.check(document.characterCount)
        guard [document].fitsInRecord else { throw Quota.policySize.exceededError }
        return document
    }

    func version(_ version: PolicyRecord.Version, of record: PolicyRecord) -> PolicyVersion {
        PolicyVersion(
            id: PolicyVersion.id(version.number), isDefault: version.number == record.defaultVersion,
            createdAt: version.createdAt,
            document: version.document.text)
    }

    private func findVersion(_ id: String, of arn: String) throws(IdentityFailure) -> (PolicyRecord, Int) {
        guard let record = try policyRecord(ofPolicy: arn),
            let position = record.versions.firstIndex(where: { PolicyVersion.id($0.number) == id })
        else {
            throw .notFound("Policy \(arn) version \(id) does not exist or is not attachable.")
        }
        return (record, position)
    }

    /// Finds a version of one of the account's own policies. AWS managed policies cannot be changed.
    private func findLocalVersion(_ id: String, of arn: String) throws(IdentityFailure) -> (PolicyRecord, Int) {
        let match = try findVersion(id, of: arn)
        guard policies[id: match.0.id] != nil else { throw PolicyRecord.notFound(arn) }
        return match
    }
}

extension IdentityFailure {
    static func notAttachable(_ arn: String) -> IdentityFailure {
        .notFound("Policy \(arn) does not exist or is not attachable.")
    }
}
