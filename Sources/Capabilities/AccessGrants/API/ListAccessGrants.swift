internal import API
internal import AccessRequests
internal import Encodings
internal import Explain
internal import Exposure
internal import IAM
internal import Identities
internal import JSON
internal import SignIn
internal import State

/// Lists what `conclave access grant` and `conclave sign-in grant` have given in the caller's account, and whatever
/// else is allowed to the role that all people share. On request, it lists the ``OtherRights`` or one
/// ``GranteeAccess`` instead, the latter with the personal logins that a pattern covers.
enum ListAccessGrants: Operation {
    static let name = "ListAccessGrants"
    static let cost = CostClass.query
    static let isReadOnly = true
    private static let pageSize = 1_000

    struct Input: InputStructure {
        let token: String?
        let asksForOtherRights: Bool
        let granteeKind: String?
        let granteeName: String?
        let pattern: String?
        let team: String?
        let person: String?

        init(reading members: inout Members) {
            token = members.optional("NextToken", StringShape(1...8_192))
            asksForOtherRights = members.flag("OtherRights")
            granteeKind = members.optional(
                "GranteeKind", StringShape(oneOf: ["team", "person", "role", "user", "group"]))
            granteeName = members.optional("GranteeName", GrantShapes.name)
            pattern = members.optional("Pattern", StringShape(1...1_024))
            team = members.optional("Team", GrantShapes.name)
            person = members.optional("Person", GrantShapes.name)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        if input.asksForOtherRights { return try call.readOffloaded { try otherRights(call, $0) } }
        if input.granteeKind != nil || input.granteeName != nil {
            guard let kind = input.granteeKind, let name = input.granteeName else {
                throw APIError(.validation, "Give GranteeKind together with GranteeName.")
            }
            return try logins(matching: input.pattern, call).flatMap { logins throws(APIError) in
                try call.readOffloaded { try access(ofKind: kind, named: name, logins: logins, call, $0) }
            }
        }
        let token = input.token ?? ""
        guard let cursor = Base64URL.decode(token.utf8.span.bytes) else { throw .invalidNextToken }
        let grantee = try (input.team ?? input.person).map { name throws(APIError) in
            try AccessGrant.Grantee(input.team == nil ? .person : .team, input: name)
        }
        return try call.readOffloaded { store in
            let issuer = try store.signIn.settings()?.issuerName
            let rows =
                try call.services.identities.account(call.account).map {
                    try grants(of: $0.identities, to: grantee, call)
                } ?? []
            let remaining = rows.map { (key: $0.sortKey, row: $0) }.filter { cursor.lexicographicallyPrecedes($0.key) }
                .sorted { $0.key.lexicographicallyPrecedes($1.key) }
            var check = grantee == nil ? try GrantWarnings(call, store) : nil
            let page = remaining.prefix(pageSize).map { entry in
                var row = entry.row
                row.hasOtherIssuer = row.jobs == nil && row.issuer != nil && issuer != nil && row.issuer != issuer
                if let grant = row.grant {
                    row.grantID = grant.id
                    (row.warnings, row.bypassingRoles) = check?.review(grant) ?? ([], [])
                } else if row.right == "sign-in", !row.hasOtherIssuer {
                    row.warnings = check?.warning(aboutSignInOf: row.kind, named: row.name).map { [$0] } ?? []
                }
                return row
            }
            let token = remaining.count > pageSize ? Base64URL.encode(remaining[pageSize - 1].key) : nil
            return ClosureOutput { json in
                json.member("Grants", objects: page)
                json.member("NextToken", ifPresent: token)
            }
        }
    }

    private static func otherRights(_ call: Call, _ store: StateStore) throws -> ClosureOutput {
        let others = try call.services.identities.account(call.account).map {
            try OtherRights($0.identities, in: store, for: call)
        }
        let rights = OtherRights.shortened(others.map { $0.policies.map(\.text) + $0.resources } ?? [])
        let serviceRoles = OtherRights.shortened(others?.serviceRoles ?? [])
        return ClosureOutput { json in
            json.array("OtherRights", rights) { $0.string($1) }
            json.array("ServiceRoles", serviceRoles) { $0.string($1) }
        }
    }

    private static func logins(matching text: String?, _ call: Call) throws(APIError) -> Reply<[CoveredLogin]> {
        guard let text else { return .now([]) }
        let pattern: SecretPattern
        do { pattern = try SecretPattern(text) } catch { throw APIError(.validation, "The pattern \(error.reason).") }
        return try CoveredLogin.all(matching: pattern, call)
    }

    private static func access(
        ofKind kind: String, named name: String, logins: [CoveredLogin], _ call: Call, _ store: StateStore
    ) throws
        -> ClosureOutput
    {
        let sources = try call.services.identities.account(call.account).map {
            try GranteeAccess(identities: $0.identities, store: store, call: call).sources(kind: kind, name: name)
        }
        return ClosureOutput { json in
            // A client of release 0.13.0 warns unless this is true.
            json.member("RecordsRevocations", true)
            json.member("IncludesEverybody", true)
            json.array("GranteeAccess", OtherRights.shortened(sources ?? [])) { $0.string($1) }
            json.array("PersonalLogins", logins) { json, login in
                json.object { json in
                    json.member("Name", login.name)
                    json.member("SessionsMayRemain", ifPresent: login.sessionsMayRemain)
                }
            }
        }
    }

    /// - Parameter grantee: Limits the rows to what `conclave access grant` has given that team or person.
    private static func grants(of identities: AccountIdentities, to grantee: AccessGrant.Grantee?, _ call: Call) throws
        -> [GrantOutput]
    {
        var rows = identities.allGrants.filter {
            !$0.hasExpired(at: call.epochSeconds) && grantee.map($0.grantee.isSame) != false
        }.map(GrantOutput.init)
        guard grantee == nil else { return rows }
        for (source, right, pattern) in identities.policyGrants {
            let repositoryRow =
                source.holderKind == "role"
                ? try GrantOutput(repositoryRole: source.holderName, right: right, in: identities, call) : nil
            var row =
                repositoryRow ?? GrantOutput(kind: source.holderKind, name: source.holderName, right: right.rawValue)
            row.pattern = right == .admin ? nil : pattern
            row.policyName = source.policyName
            row.managedBy = source.holder.map { identities.managedBy(ofPolicy: source.policyName, on: $0) } ?? []
            rows.append(row)
        }
        // An inline and a managed policy may have the same name. They share a row, since paging needs unique keys.
        var allowsByPolicy = Dictionary(grouping: identities.grantRolePolicies, by: \.source.policyName).mapValues {
            $0.flatMap { AllowStatement.all(in: $0.document).map(\.summary) }
        }
        allowsByPolicy.merge(try ResourceAllows(identities: identities, store: call.store).byResource()) { $0 + $1 }
        for (name, allows) in allowsByPolicy where !allows.isEmpty {
            var row = GrantOutput(kind: "role", name: AccessGrant.roleName, right: "policy")
            row.role = AccessGrant.roleName
            row.policyName = name
            row.allows = allows
            rows.append(row)
        }
        for (role, _) in identities.signInRoleNames.compactMap(identities.roleAndTrustPolicy) {
            for grant in role.signInGrants {
                var row = GrantOutput(kind: grant.kind, name: grant.name, right: "sign-in")
                row.role = role.identity.name
                row.issuer = grant.issuer
                row.requiresSecondFactor = grant.requiresSecondFactor
                rows.append(row)
            }
        }
        return rows
    }
}

extension GrantOutput {
    /// Orders people before roles, users and groups.
    fileprivate var sortKey: [UInt8] {
        // A repository sorts as its role, which is unique.
        let (kind, name, issuer) = jobs == nil ? (kind, name, issuer) : ("role", role ?? "", nil)
        let rank = ["team", "person", "domain", "role", "user", "group"].firstIndex(of: kind) ?? 0
        return Array(
            ["\(rank)", name, pattern ?? role ?? "", right, issuer ?? policyName ?? ""].joined(separator: "\0").utf8)
    }
}
