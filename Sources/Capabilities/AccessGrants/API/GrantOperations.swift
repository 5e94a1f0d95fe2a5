internal import API
internal import Access
internal import AccessRequests
internal import AuditRecords
internal import Crypto
internal import Encodings
internal import IAM
package import Identities
package import JSON
internal import Policies
package import SignIn
internal import State

extension Service {
    /// The part of the service `conclave` that manages grants to teams and people.
    static let accessGrants = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."),
        operations: [PutAccessGrant.self, DeleteAccessGrant.self, ListAccessGrants.self], writeMode: .serialized,
        answersWritesEarly: true,
        recordedParameters: RecordedParameters(
            "Team Person Right Pattern DurationSeconds RequireMfa Approvers MaxDurationSeconds RotateAfter "
                + "ApproverTeams ApproverPeople ShowNames ReplacesGrantId KeepExpiry OnlyIfNew AcceptBypass "
                + "OffboardedPerson"),
        secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// The members that identify a grant.
struct GrantInput: InputStructure {
    private let team: String?
    private let person: String?
    private let scope: AccessScopeInput

    init(reading members: inout Members) {
        team = members.optional("Team", GrantShapes.name)
        person = members.optional("Person", GrantShapes.name)
        scope = AccessScopeInput(right: members.required("Right", GrantShapes.right), reading: &members)
    }

    func validated() throws(APIError) -> (grantee: AccessGrant.Grantee, right: SecretGrant.Access, SecretPattern) {
        guard (team == nil) != (person == nil) else { throw APIError(.validation, "Give either Team or Person.") }
        let grantee = try AccessGrant.Grantee(team == nil ? .person : .team, input: team ?? person ?? "")
        let (right, pattern) = try scope.validated()
        return (grantee, right, pattern)
    }
}

extension AccessGrant.Grantee {
    init(_ kind: Kind, input name: String) throws(APIError) {
        guard !name.contains("*") else {
            throw APIError(.validation, "Give the exact name of one team or person, without wildcards.")
        }
        guard let grantee = kind == .team ? .team(name) : Self(person: name) else {
            throw APIError(.validation, "A person is an address in ASCII, like alice@example.org, or a subject.")
        }
        self = grantee
    }
}

/// An operation that changes grants. A grant counts in every role that its person may choose, so the caller must be
/// allowed the same change to the policies of all roles, whatever their permissions boundary.
protocol GrantChange: Operation {
    static var iamActions: [String] { get }
}

extension GrantChange {
    static var cost: CostClass { .light }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard !call.principal.isBarredFromIAM else { throw .barredFromIAM }
        return .any
    }

    static func additionalPermissions(_ input: Input, _ call: Call) -> [RequiredPermission] {
        permissions(for: iamActions, call)
    }

    fileprivate static func permissions(for actions: [String], _ call: Call) -> [RequiredPermission] {
        actions.flatMap { action in
            [RequiredPermission(action, on: .identity(arn: "*", displayName: "*")), .init(action, on: call.grantRole)]
        }
    }
}

extension Call {
    fileprivate var grantRole: Resource {
        let arn = "arn:\(services.scope.partition):iam::\(account):role/\(AccessGrant.roleName)"
        return .identity(arn: arn, displayName: arn)
    }
}

/// Creates a grant, or replaces the terms of the one with the same grantee, right and pattern.
enum PutAccessGrant: GrantChange {
    static let name = "PutAccessGrant"
    static let cost = CostClass.query
    static let iamActions = ["iam:PutRolePolicy", "iam:UpdateAssumeRolePolicy"]
    static let durationSecondsMax: Int64 = 366 * 86_400

    struct Input: InputStructure {
        let grant: GrantInput
        let durationSeconds: Int64?
        let requiresSecondFactor: Bool
        let approval: ApprovalInput
        let replacedID: String?
        let keepsExpiry: Bool
        let isOnlyIfNew: Bool
        let acceptsBypass: Bool

        init(reading members: inout Members) {
            grant = GrantInput(reading: &members)
            durationSeconds = members.optional(
                "DurationSeconds", IntegerShape(range: 1...PutAccessGrant.durationSecondsMax))
            requiresSecondFactor = members.flag("RequireMfa")
            approval = ApprovalInput(reading: &members)
            replacedID = members.optional("ReplacesGrantId", StringShape(1...64))
            keepsExpiry = members.flag("KeepExpiry")
            isOnlyIfNew = members.flag("OnlyIfNew")
            acceptsBypass = members.flag("AcceptBypass")
        }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.whenCurrent().flatMap { call throws(APIError) in
            let grant = try makeGrant(input, call.store.runQuery { try $0.signIn.settings() }, at: call.epochSeconds)
            let replacement = try GrantReplacement(
                grantID: input.replacedID, keepsExpiry: input.keepsExpiry, hasDuration: input.durationSeconds != nil)
            let identities = try call.services.identities.currentAccount(call.account)?.identities
            if identities?.grantRole == nil {
                try call.services.authorizer.check(call.grantRole, call).require(Action("iam:CreateRole"))
            }
            let old = input.replacedID.flatMap { identities?.grant(id: $0) }
            if let old {
                call.state.audit?.add { $0.add(.detail, "replaces=\(old.label)") }
                if GrantReplacement.revokes(old, for: grant) { try requirePermissionsToRevoke(call) }
            }
            let expected = old.flatMap { replacement?.inheritingExpiry(grant, from: $0) } ?? grant
            return try call.readOffloaded { try warnings(about: expected, replacing: old, call, $0) }.flatMap {
                warnings throws(APIError) in
                try put(grant, replacement, input, warnings: warnings, call)
            }
        }
    }

    private static func requirePermissionsToRevoke(_ call: Call) throws(APIError) {
        for action in DeleteAccessGrant.iamActions {
            for resource in [Resource.identity(arn: "*", displayName: "*"), call.grantRole] {
                try call.services.authorizer.check(resource, call).require(Action(action))
            }
        }
        try call.services.authorizer.check(.any, call).require(Action("conclave:\(DeleteAccessGrant.name)"))
    }

    private static func put(
        _ grant: AccessGrant, _ replacement: GrantReplacement?, _ input: Input, warnings: [String], _ call: Call
    ) throws(APIError) -> Reply<ClosureOutput> {
        let roleID = UniqueID.make(.role, random: SecureRandom.bytes(UniqueID.randomByteCount))
        return try call.changeIdentities { identities throws(IdentityFailure) -> Result<ClosureOutput, APIError> in
            let before = identities
            if input.isOnlyIfNew {
                try GrantReplacement.refuseOtherTerms(than: grant, in: before, at: call.epochSeconds)
            }
            let (stored, previous) =
                if let replacement {
                    try replacement.apply(grant, to: &identities, roleID: roleID, at: call.epochSeconds)
                } else {
                    try identities.putGrant(grant, roleID: roleID, at: call.epochSeconds)
                }
            let bypasses: [String]
            do throws(APIError) {
                bypasses = try call.checkApprovals(from: before, to: identities, acceptsBypass: input.acceptsBypass)
            } catch {
                identities = before
                return .failure(error)
            }
            return .success(
                ClosureOutput { json in
                    json.member("Changed", stored.id != previous?.id)
                    json.object("Grant", GrantOutput(stored).write)
                    if let previous, previous.id != stored.id { json.object("Replaced", GrantOutput(previous).write) }
                    json.array("Bypasses", bypasses) { $0.string($1) }
                    json.array("Warnings", warnings) { $0.string($1) }
                })
        }.map { result throws(APIError) in try result.get() }
    }

    private static func warnings(
        about grant: AccessGrant, replacing old: AccessGrant?, _ call: Call, _ store: StateStore
    ) throws -> [String] {
        var check = try GrantWarnings(call, store, ignoring: old)
        let warnings = check?.warnings(aboutNew: grant) ?? []
        guard grant.expiresAt != nil || grant.approval != nil else { return warnings }
        return grant.right.temporaryAccessWarnings(byApproval: grant.approval != nil) + warnings
    }

    fileprivate static func makeGrant(_ input: Input, _ settings: SignInSettings?, at now: Int64) throws(APIError)
        -> AccessGrant
    {
        let (grantee, right, pattern) = try input.grant.validated()
        guard !pattern.usesUsernameVariable else {
            throw APIError(.validation, "People who sign in have no ${aws:username}. Use ${aws:SourceIdentity}.")
        }
        let approval = try input.approval.validated(for: pattern)
        guard right != .audit || approval == nil else {
            throw APIError(.validation, "The right audit cannot be requested. Grant it for a limited time instead.")
        }
        guard grantee.kind == .team || approval?.allApprovers != [grantee] else {
            throw APIError(
                .validation,
                "Nobody could approve, since a person cannot answer their own requests. Name another approver.")
        }
        guard let settings else {
            throw APIError(
                .invalidRequest,
                "Teams and people need sign-in, which is not enabled here. An operator runs 'conclave sign-in enable'.")
        }
        guard !input.requiresSecondFactor || !settings.mfaAmr.isEmpty || !settings.mfaAcr.isEmpty else {
            throw APIError(
                .invalidRequest,
                "Nobody could show a second factor. First run 'conclave sign-in enable' with --mfa-amr or --mfa-acr.")
        }
        var grant = AccessGrant(
            id: Base64URL.encode(SecureRandom.bytes(12)), issuer: settings.issuerName, grantee: grantee, right: right,
            pattern: pattern)
        grant.expiresAt = input.durationSeconds.map { now + $0 }
        grant.requiresSecondFactor = input.requiresSecondFactor
        grant.approval = approval
        return grant
    }
}

extension AccessGrant {
    package static let iamActionsToPut = PutAccessGrant.iamActions
    package static let iamActionsToDelete = DeleteAccessGrant.iamActions

    /// Validates an input of PutAccessGrant, and makes its grant.
    package init(input json: JSONValue, signIn: SignInSettings?, at now: Int64) throws {
        var members = Members(json)
        let input = PutAccessGrant.Input(reading: &members)
        if let error = members.problems.error { throw error }
        self = try PutAccessGrant.makeGrant(input, signIn, at: now)
    }
}

/// Removes a grant, whichever issuer it names, or records that a person has been offboarded.
enum DeleteAccessGrant: GrantChange {
    static let name = "DeleteAccessGrant"
    static let iamActions = ["iam:DeleteRolePolicy"]
    private static let remainingCountMax = 100

    enum Input: InputStructure {
        case grant(GrantInput)
        case offboarding(person: String)

        init(reading members: inout Members) {
            if let person = members.optional("OffboardedPerson", GrantShapes.name) {
                self = .offboarding(person: person)
            } else {
                self = .grant(GrantInput(reading: &members))
            }
        }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        switch input {
        case .grant(let grant): try remove(grant, call)
        case .offboarding(let person): try recordOffboarding(of: AccessGrant.Grantee(.person, input: person), call)
        }
    }

    private static func recordOffboarding(of person: AccessGrant.Grantee, _ call: Call) throws(APIError)
        -> Reply<ClosureOutput>
    {
        try call.changeIdentities { identities throws(IdentityFailure) in
            identities.recordOffboarding(of: person, by: call.principal.arn, at: call.epochSeconds)
            let isRecorded = identities.offboarding(of: person) != nil
            return ClosureOutput { $0.member("Changed", isRecorded) }
        }
    }

    private static func remove(_ input: GrantInput, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let (grantee, right, pattern) = try input.validated()
        return try call.changeIdentities { identities throws(IdentityFailure) in
            let removed = identities.removeGrants {
                $0.grantee.isSame(as: grantee) && $0.right == right && $0.pattern == pattern.text
            }
            let remaining = identities.allGrants.filter {
                $0.grantee.isSame(as: grantee)
                    && (right == .audit ? $0.right == .admin : right == .admin || $0.overlaps(pattern.text))
            }
            return ClosureOutput { json in
                json.member("Changed", !removed.isEmpty)
                json.member("Removed", objects: removed.map(GrantOutput.init))
                json.member("Remaining", objects: remaining.prefix(remainingCountMax).map(GrantOutput.init))
            }
        }
    }
}
