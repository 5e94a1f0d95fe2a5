internal import AWSClient
internal import AccessRequestClient
internal import CommandLine
internal import IAM
internal import Identities
internal import JSON

extension AccessCommands.Grant {
    private struct RepositoryResult: Encodable {
        let principal: String
        let policyName: String
        let changed: Bool
        let job: String
        let warnings: [String]
    }

    func give(_ grant: SecretGrant, to role: RepositoryRole) async throws {
        var role = role
        // The role's other grants share the pin, so only its name removes it.
        role.unpins = reset.terms.hasName(of: .repositoryID)
        if confirmation.isDryRun {
            let trustPolicy = try await role.plan().trust.policy(partition: role.partition, account: role.account)
            let preview = JSONWriter.text { json in
                json.member("principal", role.arn)
                for (name, document) in [("trust_policy", trustPolicy), ("policy", grant.document)] {
                    json.name(name)
                    json.value(json: document)
                }
            }
            return FileHandles.print(preview + "\n")
        }
        let (trust, changes) = try await role.create()
        let isNew = try await role.grantee.add(grant).changed
        let template = JobTemplate(role: role, pattern: grant.pattern)
        let result = RepositoryResult(
            principal: role.arn, policyName: grant.policyName, changed: isNew || !changes.isEmpty, job: template.yaml,
            warnings: await warnings(about: trust, role.client))
        let summary = """
            \(isNew ? "Granted" : "Already granted"): jobs of \(trust.label) can \
            \(grant.access == .read ? "read" : "read and write") \(grant.pattern.text)
            Allowed events: \(trust.platform.events.joined(separator: ", "))

            \(template.instructions)

            \(result.job)
            """
        try CommandReport(
            result, verbatim: ColouredText((changes + [summary]).joined(separator: "\n")),
            warnings: result.warnings.map(\.asOneLine)
        ).print(as: options.format)
        await role.client.warnIfNothingMatches(grant.pattern)
    }

    /// Only a node knows whether the issuer is allowed. The list cannot tell if the caller may not read it.
    private func warnings(about trust: RepositoryTrust, _ client: APIClient) async -> [String] {
        let rows = try? await client.listAll("Grants", of: ListAccessGrants.name)
        guard let row = rows?.first(where: { RepositoryTrust(row: $0) == trust }) else {
            return trust.warnings + ["could not check that the issuer is allowed. \(trust.allowAdvice)"]
        }
        return row.list("Warnings").compactMap(\.text)
    }
}

extension AccessCommands.Revoke {
    /// - Returns: Why the role stays; nil if it is gone, so that no access can remain.
    func deleteIfUnused(_ role: RepositoryRole) async -> RepositoryRole.KeptReason? {
        do { return try await role.deleteIfUnused() } catch {
            FileHandles.warn("\(role.grantee.displayName) was not deleted: \(error)")
            return .init(text: "it could not be deleted")
        }
    }
}
