internal import API
internal import Access
internal import Identities
internal import Policies
internal import State

/// AssumeRole: issues temporary credentials for a role that trusts the caller (iam-api.md 10.2).
enum AssumeRole: Operation {
    static let name = "AssumeRole"
    static let cost = CostClass.light
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let roleARN: String
        let session: SessionRequest
        let hasMFA: Bool

        init(reading members: inout Members) {
            roleARN = members.required("RoleArn", SessionShapes.roleARN)
            var session = SessionRequest(
                name: members.required("RoleSessionName", SessionShapes.roleSessionName),
                durationSeconds: members.optional("DurationSeconds", SessionShapes.seconds(900...43_200)),
                reading: &members)
            session.transitiveTagKeys = members.optional("TransitiveTagKeys", SessionShapes.transitiveTagKeys) ?? []
            session.externalID = members.optional("ExternalId", SessionShapes.externalID)
            session.sourceIdentity = members.optional("SourceIdentity", SessionShapes.sourceIdentity)
            self.session = session
            hasMFA = members.readMFAMembers()
            members.optional("ProvidedContexts", UnsupportedShape("trusted identity propagation"))
        }
    }

    struct Output: XMLOutput {
        let session: NewSession

        func write(to xml: inout XMLWriter) {
            xml.element("AssumedRoleUser") {
                $0.element("AssumedRoleId", session.principal.userID)
                $0.element("Arn", session.principal.arn)
            }
            session.write(to: &xml)
            session.writePackedPolicySize(to: &xml)
            xml.element("SourceIdentity", session.principal.session?.sourceIdentity)
        }
    }

    /// ``run(_:_:)`` authorizes the call against the role's trust policy, and adds the role to the audit record.
    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        call.recordRole(role: input.roleARN)
        try input.session.validate()
        guard !call.principal.isRoot else {
            throw APIError(.accessDenied, "Roles may not be assumed by root accounts.")
        }
        guard !input.hasMFA else { throw .invalidMFA }
        let denial = APIError.stsAccessDenied(call.principal.arn, "sts:AssumeRole", on: input.roleARN)
        // Federated users may not assume any role, whatever their policies say.
        if case .federatedUser = call.principal.session?.source { throw denial }
        guard let account = try AssumableRole.account(of: input.roleARN) else { throw denial }
        return try call.identities(of: account).map { identities throws(APIError) in
            // A missing role gives the same error as an untrusted caller, so that role names cannot be enumerated.
            guard let identities, let role = AssumableRole(input.roleARN, in: identities) else { throw denial }
            let requester = RoleRequester(
                action: "sts:AssumeRole", permissions: try call.services.authorizer.permissions(of: call)
            ) {
                .stsAccessDenied(call.principal.arn, $0, on: input.roleARN)
            }
            var session = try role.authorize(input.session, of: requester, call)
            var seconds = try role.duration(session, call)
            if let expiry = try grantExpiry(for: input.session, in: role, of: requester, call) {
                seconds = min(seconds, Int(expiry - call.epochSeconds))
                session.accessRequestID = adminRequestID(of: requester, call)
            }
            try session.checkPolicies(in: identities)
            return Output(session: try session.issue(role.sessionSource, for: seconds, in: identities.account, call))
        }
    }

    /// Returns the approved request that sets the ``grantExpiry(for:in:of:_:)``, if one does.
    private static func adminRequestID(of requester: RoleRequester, _ call: Call) -> String? {
        let hasSecondFactor = call.principal.session?.signIn?.hasSecondFactor == true
        return requester.permissions.grants?.longestAdminGrant(hasSecondFactor: hasSecondFactor)?.requestID
    }

    /// Returns the end of the temporary `admin` grant that an authorized request depends on; nil if it depends on none.
    /// No other kind of grant allows AssumeRole.
    private static func grantExpiry(
        for request: SessionRequest, in role: AssumableRole, of requester: RoleRequester, _ call: Call
    ) throws(APIError) -> Int64? {
        let hasSecondFactor = call.principal.session?.signIn?.hasSecondFactor == true
        guard let expiry = requester.permissions.grants?.adminExpiry(hasSecondFactor: hasSecondFactor) else {
            return nil
        }
        guard let account = try call.services.identities.currentAccount(call.account),
            let permissions = CallerPermissions(call.principal, in: account, person: requester.permissions.person)
        else { return expiry }
        let withoutGrants = RoleRequester(
            action: requester.action, permissions: permissions, makeDenialError: requester.makeDenialError)
        return (try? role.authorize(request, of: withoutGrants, call)) == nil ? expiry : nil
    }
}
