internal import AWSClient
internal import CommandLine
internal import Encodings
internal import IAM
internal import Operator

/// Creates and deletes the role of a ``RepositoryTrust`` through IAM's API, with the caller's own permissions. Every
/// step is safe to repeat.
struct RepositoryRole {
    struct Plan {
        /// The requested trust, with the ID that is already pinned.
        let trust: RepositoryTrust
        /// Nil if the role does not exist.
        let existing: RepositoryTrust?
        /// The trust policy that ``existing`` was read from.
        var storedPolicy = ""
    }

    /// Why a role outlasts a revocation.
    struct KeptReason {
        /// Continues "since".
        let text: String
        /// How many policies the ``text`` names.
        var policyCount = 0

        var sentences: String {
            let use = policyCount == 0 ? "" : " and use \(policyCount == 1 ? "that policy" : "those policies")"
            return "The role stays, since \(text). Its jobs can still get sessions\(use)."
        }
    }

    let trust: RepositoryTrust
    let client: APIClient
    let partition: String
    let account: String
    /// Whether to remove the ID that is pinned.
    var unpins = false

    var grantee: Grantee { Grantee(kind: .role, name: trust.roleName, client: client) }
    var arn: String { "arn:\(partition):iam::\(account):role/\(trust.roleName)" }

    /// - Throws: ``CommandFailure`` if the role trusts anybody else, who would get the new grant too.
    func plan() async throws -> Plan {
        guard let role = try await fetchRole() else { return Plan(trust: trust, existing: nil) }
        guard let existing = storedTrust(of: role) else {
            throw CommandFailure(
                "the role \(trust.roleName) was written or edited by hand, and may trust others; "
                    + "delete it, or grant to it with --role")
        }
        if let pinned = existing.repositoryID, let requested = trust.repositoryID, pinned != requested {
            throw CommandFailure(
                "\(trust.label) is pinned to the ID \(pinned), not \(requested); "
                    + "if the repository was created anew, revoke its grants first")
        }
        return Plan(
            trust: existing.repositoryID == nil || unpins ? trust : existing, existing: existing,
            storedPolicy: Self.trustPolicy(of: role))
    }

    /// Creates the provider and the role, without rights, and pins the repository's ID.
    ///
    /// - Returns: The trust as stored, and a sentence for each change.
    func create() async throws -> (trust: RepositoryTrust, changes: [String]) {
        let first = try await plan()
        var changes = try await createProvider()
        if first.existing == nil {
            let policy = first.trust.policy(partition: partition, account: account)
            try await client.iam(
                "CreateRole", ["RoleName": trust.roleName, "AssumeRolePolicyDocument": policy], isIdempotent: true,
                ignoring: "EntityAlreadyExists")
            changes.append("Created the role \(trust.roleName).")
        } else if first.trust == first.existing {
            return (first.trust, changes)
        }
        return try await client.editingPolicy {
            // Somebody else may have created or changed the role meanwhile.
            let plan = try await plan()
            guard plan.trust.repositoryID != plan.existing?.repositoryID else { return (plan.trust, changes) }
            try await client.replaceTrustPolicy(
                plan.storedPolicy, with: plan.trust.policy(partition: partition, account: account),
                ofRole: trust.roleName)
            let change =
                plan.trust.repositoryID.map { "Pinned the repository's ID \($0)." }
                ?? "Removed the repository's ID from all grants to these jobs."
            return (plan.trust, changes + [change])
        }
    }

    /// Deletes the role, which ends its sessions. Keeps one that has policies, a boundary or an edited trust policy.
    /// The provider stays, since other roles may trust it.
    ///
    /// - Returns: Why the role stays; nil if it is gone.
    func deleteIfUnused() async throws -> KeptReason? {
        guard let role = try await fetchRole() else { return nil }
        let policies = try await grantee.inlinePolicyNames() + grantee.attachedPolicyARNs()
        guard policies.isEmpty else {
            let noun = policies.count == 1 ? "policy" : "policies"
            return KeptReason(
                text: "it has the \(noun) \(policies.joined(separator: ", "))", policyCount: policies.count)
        }
        guard storedTrust(of: role) != nil else { return KeptReason(text: "its trust policy was edited") }
        guard role.text("PermissionsBoundaryArn") == nil else {
            return KeptReason(text: "it has a permissions boundary")
        }
        try await client.iam("DeleteRole", ["RoleName": trust.roleName], isIdempotent: true, ignoring: "NoSuchEntity")
        return nil
    }

    func exists() async throws -> Bool { try await fetchRole() != nil }

    private func fetchRole() async throws -> XMLAnswer? {
        let answer = try await client.iam("GetRole", ["RoleName": trust.roleName], ignoring: "NoSuchEntity")
        return answer.text("Arn") == nil ? nil : answer
    }

    private static func trustPolicy(of role: XMLAnswer) -> String {
        String(decoding: role.text("AssumeRolePolicyDocument")?.percentDecoded ?? [], as: UTF8.self)
    }

    /// Returns nil unless the role has the requested trust, with any ID or none.
    private func storedTrust(of role: XMLAnswer) -> RepositoryTrust? {
        let stored = RepositoryTrust(
            roleName: trust.roleName, trustPolicy: Self.trustPolicy(of: role), partition: partition, account: account)
        var expected = trust
        expected.repositoryID = stored?.repositoryID
        return role.text("Arn") == arn && stored == expected ? stored : nil
    }

    /// An existing provider only gains the audience.
    private func createProvider() async throws -> [String] {
        let audience = JobToken.audience(account: account)
        var form = ["OpenIDConnectProviderArn": trust.providerARN(partition: partition, account: account)]
        let provider = try await client.iam("GetOpenIDConnectProvider", form, ignoring: "NoSuchEntity")
        if provider.texts("member").contains(audience) { return [] }
        if provider.text("Url") == nil {
            let answer = try await client.iam(
                "CreateOpenIDConnectProvider", ["Url": trust.issuerURL, "ClientIDList.member.1": audience],
                isIdempotent: true, ignoring: "EntityAlreadyExists")
            if answer.text("Code") == nil { return ["Created the provider \(trust.issuer)."] }
        }
        form["ClientID"] = audience
        try await client.iam("AddClientIDToOpenIDConnectProvider", form, isIdempotent: true)
        return ["Added the audience \(audience) to the provider \(trust.issuer)."]
    }
}
