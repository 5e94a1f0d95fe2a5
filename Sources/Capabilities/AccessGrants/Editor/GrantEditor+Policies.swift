internal import CommandLine
internal import Crypto
internal import IAM
package import Identities
internal import SignIn

/// The grants to roles, users, groups and repositories, each of which is one IAM policy.
extension GrantEditor {
    func normalizedPolicyGrant(_ grant: DeclaredGrant) throws -> DeclaredGrant {
        let pattern = try SecretPattern(grant.pattern)
        guard grant.right.takesPattern, grant.approval == nil, grant.requireMfa == nil else {
            throw CommandFailure("audit, admin, require-mfa and approvers are only for a team or a person")
        }
        if grant.kind != .user, grant.kind != .group { try Self.checkForRole(pattern) }
        if let trust = try grant.repositoryTrust() {
            return DeclaredGrant(trust, right: grant.right, pattern: pattern.text)
        }
        guard let name = try? identities.identity(of: holder(of: grant)).name else {
            let command =
                grant.kind == .user ? "conclave access key create NAME" : "conclave with aws iam create-\(grant.kind)"
            throw CommandFailure(
                "the \(grant.kind) does not exist; create it with '\(command)'"
                    + (grant.kind == .group ? ", or write 'team' for a group of your identity provider" : ""))
        }
        if grant.kind == .role, let trust = storedTrust(ofRole: name) {
            return DeclaredGrant(trust, right: grant.right, pattern: pattern.text)
        }
        guard grant.kind != .role || name.lowercased() != AccessGrant.roleName else {
            throw CommandFailure("\(AccessGrant.sharedRoleWarning) Grant to a team or a person.")
        }
        return DeclaredGrant(kind: grant.kind, name: name, right: grant.right, pattern: pattern.text)
    }

    func listPolicyGrants() -> (grants: [Managed<DeclaredGrant>], notes: [String]) {
        var grants: [[UInt8]: Managed<DeclaredGrant>] = [:]
        var notes: [String] = []
        for (source, right, pattern) in identities.policyGrants {
            guard let kind = DeclaredGrant.Kind(rawValue: source.holderKind) else { continue }
            let grant = DeclaredGrant(kind: kind, name: source.holderName, right: right, pattern: pattern)
            if case .editable(let found?)? = try? lookUpPolicyGrant(normalizedPolicyGrant(grant)),
                (try? policy(of: grant))?.policyName == source.policyName
            {
                grants[found.item.key] = found
            } else {
                notes.append("\(grant.label) comes from the policy \(source.policyName)")
            }
        }
        for (role, _) in identities.signInRoleNames.compactMap(identities.roleAndTrustPolicy) {
            notes += role.signInGrants.map { "\($0.kind) \($0.name) may sign in to the role \(role.identity.name)" }
        }
        return (Array(grants.values), notes)
    }

    func lookUpPolicyGrant(_ grant: DeclaredGrant) throws -> Lookup {
        let holder = try holder(of: grant)
        guard let all = try? identities.policyDocuments(of: holder) else { return .editable(nil) }
        var current = grant
        if let role = try grant.repositoryTrust()?.roleName {
            let stored = storedTrust(ofRole: role)
            current.repositoryId = stored?.repositoryID
            guard try stored == current.repositoryTrust() else {
                return .reserved(
                    reason: "needs the role \(role), which was edited by hand; restore its trust policy, or delete it "
                        + "and use 'conclave access grant'")
            }
        }
        let policy = try policy(of: grant)
        let name = policy.policyName
        let documents = all.filter { $0.source.policyName == name }.map(\.document)
        guard !documents.isEmpty else { return .editable(nil) }
        guard documents.allSatisfy({ policy.matches(document: $0) }) else {
            return .reserved(
                reason: "has the policy \(name), which was edited by hand; to restore it, use 'conclave access revoke' "
                    + "and then 'grant'")
        }
        return .editable(Managed(item: current, managedBy: identities.managedBy(ofPolicy: name, on: holder)))
    }

    package mutating func changePolicyGrant(_ grant: DeclaredGrant, _ change: Change<DeclaredGrant>) throws {
        let holder = try holder(of: grant)
        let policy = try policy(of: grant)
        let trust = try grant.repositoryTrust()
        guard let new = change.new else {
            try removePolicy(named: policy.policyName, from: holder, deletesUnused: true)
            if let trust { try deleteRoleIfUnused(of: trust) }
            return
        }
        if let trust, !change.changesOnlyOwners { try ensureRole(of: trust) }
        require("Put", on: holder)
        if change.old == nil { try add(policy, to: holder) }
        try identities.setManagedBy(new.managedBy, ofPolicy: policy.policyName, on: holder)
    }

    /// Uses a managed policy if the inline ones are full: a user's have room for only two or three grants.
    mutating func add(_ policy: SecretGrant, to holder: PolicyHolder) throws {
        let name = policy.policyName
        do { return try identities.putInlinePolicy(name, policy.storedDocument, on: holder) } catch {
            guard error.code == .limitExceeded else { throw error }
        }
        let policyARN = arn("policy/\(name)")
        if (try? identities.policy(policyARN)) == nil {
            permissions.insert(GrantPermission(action: "iam:CreatePolicy", arn: policyARN))
            let id = UniqueID.make(.policy, random: SecureRandom.bytes(UniqueID.randomByteCount))
            _ = try identities.createPolicy(name, document: policy.storedDocument, id: id, at: now)
        }
        require("Attach", on: holder, policyARN: policyARN)
        do { try identities.attachPolicy(policyARN, to: holder) } catch {
            guard error.code == .limitExceeded else { throw error }
            throw IdentityFailure(.limitExceeded, "there is no room for another policy; use fewer, wider patterns")
        }
        let attached = try identities.policyDocuments(of: holder).first { $0.source.arn == policyARN }
        guard policy.matches(document: attached?.document) else {
            throw CommandFailure("somebody has changed the policy \(policyARN); detach and delete it")
        }
    }

    /// An inline and a managed policy may have the same name.
    func policies(named name: String, of holder: PolicyHolder) throws -> [(source: PolicySource, document: String)] {
        try identities.policyDocuments(of: holder).filter { $0.source.policyName == name }
    }

    mutating func removePolicy(named name: String, from holder: PolicyHolder, deletesUnused: Bool) throws {
        for (source, _) in try policies(named: name, of: holder) {
            guard let policyARN = source.arn else {
                require("Delete", on: holder)
                try identities.deleteInlinePolicy(name, on: holder)
                continue
            }
            require("Detach", on: holder, policyARN: policyARN)
            try identities.detachPolicy(policyARN, from: holder)
            // IAM refuses this while another identity uses the policy.
            if deletesUnused, (try? identities.deletePolicy(policyARN)) != nil {
                permissions.insert(GrantPermission(action: "iam:DeletePolicy", arn: policyARN))
            }
        }
    }

    /// Notes a permission such as `iam:PutRolePolicy`.
    package mutating func require(_ verb: String, on holder: PolicyHolder, policyARN: String? = nil) {
        let holderARN = (try? identities.identity(of: holder).arn) ?? arn("\(holder.kindName)/\(holder.name)")
        permissions.insert(
            GrantPermission(action: GrantPermission.action(verb, on: holder), arn: holderARN, policyARN: policyARN))
    }

    package func holder(of grant: DeclaredGrant) throws -> PolicyHolder {
        try PolicyHolder(kind: grant.kind.rawValue, name: grant.name) ?? .role(grant.repositoryTrust()?.roleName ?? "")
    }

    package func policy(of grant: DeclaredGrant) throws -> SecretGrant {
        try policy(grant.right, grant.pattern, for: holder(of: grant))
    }

    func policy(_ right: SecretGrant.Access, _ patternText: String, for holder: PolicyHolder) throws -> SecretGrant {
        let pattern = try SecretPattern(patternText)
        if case .role = holder { try Self.checkForRole(pattern) }
        return SecretGrant(
            access: right, pattern: pattern, partition: identities.partition, account: identities.account)
    }

    private static func checkForRole(_ pattern: SecretPattern) throws {
        guard pattern.usesUsernameVariable else { return }
        throw CommandFailure("sessions of a role have no ${aws:username}; use ${aws:SourceIdentity}")
    }
}
