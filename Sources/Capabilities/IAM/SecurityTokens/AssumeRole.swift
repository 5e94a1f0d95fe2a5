internal import API
internal import Access
internal import Identities
internal import Policies

/// AssumeRole: credentials for a while, with the rights of a role that trusts the caller (iam-api.md 10.2).
enum AssumeRole: Operation {
    static let name = "AssumeRole"
    static let cost = CostClass.light
    static let decidesItself = true

    struct Input: InputStructure {
        let role: String
        let session: SessionRequest
        let hasDevice: Bool

        init(reading members: inout Members) {
            role = members.required("RoleArn", SessionShapes.roleARN)
            var session = SessionRequest(
                name: members.required("RoleSessionName", SessionShapes.roleSessionName),
                seconds: members.optional("DurationSeconds", SessionShapes.seconds(900...43_200)), reading: &members)
            session.transitiveTagKeys = members.optional("TransitiveTagKeys", SessionShapes.transitiveTagKeys) ?? []
            session.externalID = members.optional("ExternalId", SessionShapes.externalID)
            session.sourceIdentity = members.optional("SourceIdentity", SessionShapes.sourceIdentity)
            self.session = session
            hasDevice = members.hasDevice()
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
            session.writeSize(to: &xml)
            xml.element("SourceIdentity", session.principal.session?.sourceIdentity)
        }
    }

    /// The role's trust policy decides, in ``run(_:_:)``, which also puts the role on record.
    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        call.record(role: input.role)
        try input.session.check()
        guard !call.principal.isRoot else { throw APIError(.accessDenied, "Roles may not be assumed by root accounts.") }
        guard !input.hasDevice else { throw .unknownDevice }
        let denial = APIError.tokenDenied(call.principal.arn, "sts:AssumeRole", on: input.role)
        // Federated users may take no role, whatever their policies say.
        if case .federatedUser = call.principal.session?.source { throw denial }
        guard let account = try TrustingRole.account(of: input.role) else { throw denial }
        return try call.identities(of: account).map { identities throws(APIError) in
            // Whom a role does not trust hears the same as if there were none, so that nobody learns which roles there are.
            guard let identities, let role = TrustingRole(input.role, in: identities) else { throw denial }
            let applicant = RoleApplicant(action: "sts:AssumeRole", rights: try call.services.authorizer.rights(of: call)) {
                .tokenDenied(call.principal.arn, $0, on: input.role)
            }
            let session = try role.admit(input.session, of: applicant, call)
            let seconds = try role.duration(session, call)
            try session.checkPolicies(in: identities, call)
            return Output(session: try session.open(role.source, for: seconds, in: identities.account, call))
        }
    }
}
