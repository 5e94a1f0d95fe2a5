internal import Encodings
internal import JSON
package import Policies
internal import Synchronization

/// What the identity provider has verified about a signed-in person. Grants are matched against only these values.
package struct PersonIdentity: Sendable {
    /// The provider's ``Policies/Issuer/name``.
    package let issuer: String
    package let subject: String
    /// The verified address, in lower case.
    package let email: String?
    package let teams: [String]

    package init(issuer: String, subject: String, email: String?, teams: [String]) {
        self.issuer = issuer
        self.subject = subject
        self.email = email
        self.teams = teams
    }

    /// The subject, the address and the teams.
    package var grantees: [AccessGrant.Grantee] {
        let people: [AccessGrant.Grantee] = [.person(subject: subject)] + (email.map { [.person(address: $0)] } ?? [])
        return people + teams.map { .team($0) }
    }

    package func matches(_ grantee: AccessGrant.Grantee) -> Bool {
        if grantee.kind == .team { return teams.contains { $0.hasSameBytes(as: grantee.name) } }
        return grantee.isSame(as: .person(subject: subject))
            || grantee.isAddress && email.map { grantee.isSame(as: .person(address: $0)) } == true
    }

    fileprivate var granteeKeys: Set<String> { Set(grantees.map { $0.key(at: issuer) }) }
}

/// The access that an approved request gives.
package struct ApprovedAccess: Sendable {
    package let requestID: String
    /// The ``AccessGrant/id`` that the request is based on.
    package let grantID: String
    let right: SecretGrant.Access
    let pattern: String
    /// In seconds since 1970.
    let expiresAt: Int64

    package init(requestID: String, grantID: String, right: SecretGrant.Access, pattern: String, expiresAt: Int64) {
        self.requestID = requestID
        self.grantID = grantID
        self.right = right
        self.pattern = pattern
        self.expiresAt = expiresAt
    }

    /// The detail by which audit records name a request.
    package static func auditDetail(_ requestID: String) -> String { "accessRequest=\(requestID)" }
}

/// A grant or an approval, compiled.
package struct CompiledGrant: Sendable {
    package let grant: AccessGrant
    /// Set if the policy is that of an approved request under ``grant``.
    fileprivate var approval: ApprovedAccess?
    package let policy: Policy

    package var requestID: String? { approval?.requestID }

    fileprivate var expiry: Int64 { min(grant.expiresAt ?? .max, approval?.expiresAt ?? .max) }

    package var source: PolicySource {
        PolicySource(
            holderKind: grant.grantee.kind.rawValue, holderName: grant.grantee.name, policyName: "", arn: nil,
            grantLabel: requestID.map { "the approved request \($0)" } ?? grant.label)
    }
}

/// The policies of a role together with one person's grants. People with the same grants share an instance.
package final class PersonGrants: Sendable {
    /// The condition key by which an analysis reports that a grant needs approval. No request has it.
    package static let approvalKey = "conclave:ApprovedBy"

    /// The grants in effect. Their policies follow the role's own, in this order.
    package let active: [CompiledGrant]
    package let policies: CallerPolicies
    /// Nil if the person has no approvals.
    package let policiesWithoutApprovals: CallerPolicies?
    /// The grants that need approval, narrowest first.
    package let requestable: [CompiledGrant]
    private let requestablePolicies: CallerPolicies

    fileprivate init(
        role: CallerPolicies, standing: [CompiledGrant], approved: [CompiledGrant], requestable: [CompiledGrant]
    ) {
        func policies(_ rolePolicies: [Policy], _ grants: [CompiledGrant]) -> CallerPolicies {
            CallerPolicies(
                identity: PolicySet(rolePolicies + grants.map(\.policy)), permissionsBoundary: role.permissionsBoundary)
        }
        active = standing + approved
        self.policies = policies(role.identity.policies, active)
        policiesWithoutApprovals = approved.isEmpty ? nil : policies(role.identity.policies, standing)
        self.requestable = requestable.sorted {
            ($0.grant.right, $1.grant.pattern.utf8.count) < ($1.grant.right, $0.grant.pattern.utf8.count)
        }
        requestablePolicies = policies([], self.requestable)
    }

    /// Returns the grant that made a decision of ``policies``, if one did.
    package func allowingGrant(for decision: Decision) -> CompiledGrant? {
        guard let index = decision.allowingIdentityPolicyIndex else { return nil }
        let rolePolicyCount = policies.identity.policies.count - active.count
        return index < rolePolicyCount ? nil : active[index - rolePolicyCount]
    }

    /// Returns when the last of the person's grants and approvals of `admin` ends, in seconds since 1970. Nil if there
    /// is none, or one has no end.
    package func adminExpiry(hasSecondFactor: Bool) -> Int64? {
        longestAdminGrant(hasSecondFactor: hasSecondFactor).flatMap { $0.expiry == .max ? nil : $0.expiry }
    }

    /// Returns the grant or approval of `admin` that ends last. A grant wins a tie with an approval.
    package func longestAdminGrant(hasSecondFactor: Bool) -> CompiledGrant? {
        active.filter {
            ($0.approval?.right ?? $0.grant.right) == .admin && (hasSecondFactor || !$0.grant.requiresSecondFactor)
        }.max { ($0.expiry, $0.approval == nil ? 1 : 0) < ($1.expiry, $1.approval == nil ? 1 : 0) }
    }

    /// Returns the command that requests an approval which would allow the call; nil if the person can request none.
    package func requestCommand(for request: AccessRequest, context: RequestContext) -> String? {
        guard !requestable.isEmpty,
            let index = requestablePolicies.decide(request, context: context).allowingIdentityPolicyIndex
        else { return nil }
        let grant = requestable[index].grant
        guard grant.right != .admin else { return "conclave access request --admin --reason TEXT" }
        // The right to a path is not that to the parameter of the same name.
        let name = request.action.name == "ssm:GetParametersByPath" ? nil : SecretPattern(arn: request.resource.text)
        let pattern = name.flatMap { grant.covers(.read, on: $0) ? $0.text : nil } ?? grant.pattern
        let needsWrite = grant.right == .write && !SecretGrant.isReadAction(request.action.name, on: pattern)
        return "conclave access request '\(pattern)'\(needsWrite ? " --write" : "") --reason TEXT"
    }
}

extension Decision {
    fileprivate var allowingIdentityPolicyIndex: Int? {
        guard case .allowed(by: .statement(let reference)) = self, reference.kind == .identity else { return nil }
        return reference.position.policyIndex
    }
}

/// Finds and compiles the grants of a person. Expired grants are included: their policies test the time of each call.
extension AccountIdentities {
    /// Whether the person has an unexpired grant, also one on request, or approves requests: `conclave:HasGrant`.
    package func hasGrant(for person: PersonIdentity, at now: Int64) -> Bool {
        hasGrants
            && person.granteeKeys.contains { key in
                isReferenced(.approvers(key)) || records(of: key).contains { !$0.grant.hasExpired(at: now) }
            }
    }

    /// - Parameters:
    ///   - approvals: One counts only while the person has the grant that it is based on.
    ///   - roleID: The unique ID of the role that the person has signed in to.
    /// - Returns: Nil if the person has no grant, grants do not count in the role, or its policies cannot be read.
    package func grants(of person: PersonIdentity, approvals: [ApprovedAccess], inRole roleID: String) -> PersonGrants?
    {
        let records = person.granteeKeys.sorted().flatMap(records(of:))
        guard !records.isEmpty else { return nil }
        return grantCache.policies(of: digest([roleID] + records.map(\.grant.id) + approvals.map(\.requestID))) {
            guard grantsCount(inRole: roleID), let role = policies(ofRole: roleID) else { return nil }
            let all = records.compactMap(compile)
            let requestable = all.filter { $0.grant.approval != nil }
            let approved = approvals.compactMap { approval -> CompiledGrant? in
                guard let grant = requestable.first(where: { $0.grant.id == approval.grantID })?.grant else {
                    return nil
                }
                return policy(of: grant, narrowedTo: approval).map {
                    CompiledGrant(grant: grant, approval: approval, policy: $0)
                }
            }
            return PersonGrants(
                role: role, standing: all.filter { $0.grant.approval == nil }, approved: approved,
                requestable: requestable)
        }
    }

    /// Compiles grants for an analysis of who has access. Those that need approval are in effect under a condition on
    /// ``PersonGrants/approvalKey``.
    package func analyzedGrants(_ grants: [AccessGrant], inRole roleID: String) -> PersonGrants? {
        let compiled = grants.compactMap { grant in
            let approvers = grant.approval?.approvers.replacing("${", with: "${$}{")
            return policy(of: grant, if: approvers.map { [("StringEquals", [PersonGrants.approvalKey: $0])] } ?? []).map
            {
                CompiledGrant(grant: grant, policy: $0)
            }
        }
        return policies(ofRole: roleID).map {
            PersonGrants(role: $0, standing: compiled, approved: [], requestable: [])
        }
    }

    package func grants(to grantee: AccessGrant.Grantee, at issuer: String) -> [AccessGrant] {
        records(of: grantee.key(at: issuer)).map(\.grant)
    }

    private func records(of granteeKey: String) -> [GrantRecord] {
        Array(grants.records(after: SortKey(granteeKey)).prefix { $0.sortKey.text.utf8.starts(with: granteeKey.utf8) })
    }

    private func compile(_ record: GrantRecord) -> CompiledGrant? {
        record.compiledPolicy.withLock { compiled in
            compiled = compiled ?? policy(of: record.grant)
            return compiled.map { CompiledGrant(grant: record.grant, policy: $0) }
        }
    }

    /// - Returns: Nil if the grant cannot be compiled. It then allows nothing.
    private func policy(
        of grant: AccessGrant, narrowedTo approval: ApprovedAccess? = nil, if conditions: SecretGrant.Conditions = []
    ) -> Policy? {
        guard let pattern = try? SecretPattern(approval?.pattern ?? grant.pattern) else { return nil }
        var statements = SecretGrant(
            access: approval?.right ?? grant.right, pattern: pattern, partition: partition, account: account)
        statements.conditions = conditions
        if let end = [grant.expiresAt, approval?.expiresAt].compactMap(\.self).min() {
            let time = UTCTime(millisecondsSince1970: end * 1_000).text.prefix(19) + "Z"
            statements.conditions.append(("DateLessThan", ["aws:CurrentTime": String(time)]))
        }
        if grant.requiresSecondFactor { statements.conditions.append(("Bool", ["aws:MultiFactorAuthPresent": "true"])) }
        return try? Policy(stored: statements.effectiveDocument, for: .identity)
    }
}
