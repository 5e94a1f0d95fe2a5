package import API
internal import Access
internal import Identities
internal import State

/// GetFederationToken: issues credentials for a federated user, with a subset of the caller's permissions (iam-api.md
/// 10.3).
package enum GetFederationToken: Operation {
    package static let name = "GetFederationToken"
    package static let cost = CostClass.light
    package static let isSelfAuthorizing = true

    package struct Input: InputStructure {
        let session: SessionRequest

        package init(reading members: inout Members) {
            session = SessionRequest(
                name: members.required("Name", SessionShapes.federatedName),
                durationSeconds: members.optional("DurationSeconds", LongTermCaller.durationShape),
                reading: &members)
        }
    }

    package struct Output: XMLOutput {
        let session: NewSession

        package func write(to xml: inout XMLWriter) {
            session.write(to: &xml)
            xml.element("FederatedUser") {
                $0.element("FederatedUserId", session.principal.userID)
                $0.element("Arn", session.principal.arn)
            }
            session.writePackedPolicySize(to: &xml)
        }
    }

    /// ``run(_:_:)`` authorizes the call against the federated user's ARN, after the validation that AWS performs
    /// first.
    package static func resource(of input: Input, _ call: Call) -> Resource { .any }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try input.session.validate()
        let caller = try LongTermCaller(call)
        let arn =
            "arn:\(call.services.scope.partition):sts::\(call.principal.account):federated-user/\(input.session.name)"
        return try call.identities(of: call.account).map { identities throws(APIError) in
            for action in ["sts:GetFederationToken"] + (input.session.tags.isEmpty ? [] : ["sts:TagSession"]) {
                guard try call.isAllowed(action, on: arn, input.session.condition) else {
                    throw .stsAccessDenied(call.principal.arn, action, on: arn)
                }
            }
            guard let identities else { throw .unrecognizedClient }
            try input.session.checkPolicies(in: identities)
            let session = try input.session.issue(
                .federatedUser(of: caller.user), for: caller.duration(input.session.durationSeconds),
                in: identities.account,
                call)
            return Output(session: session)
        }
    }
}
