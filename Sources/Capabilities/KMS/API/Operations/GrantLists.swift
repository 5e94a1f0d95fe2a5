internal import API
internal import Access
internal import JSON
internal import Policies
internal import State

/// Operations that list grants (kms-api.md section 9).
extension KMS {
    enum ListGrants: KMSQuery {
        struct Input: InputStructure {
            let list: KeyListInput
            let grantID: String?
            let grantee: String?
            /// If true, the list is empty, since there are no grants for services.
            let isForService: Bool

            init(reading members: inout Members) {
                list = KeyListInput(reading: &members)
                grantID = members.optional("GrantId", KMSShapes.grantID)
                grantee = members.optional("GranteePrincipal", KMSShapes.principal)
                isForService = members.optional("GranteeServicePrincipal", StringShape(0...128))?.isEmpty == false
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.list.keyID, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let grantee = try input.grantee.map { name throws(APIError) in try call.grantPrincipal(name) }
            // Releases up to 0.10.0 stored a principal with a colon in its path by ARN instead of by unique ID.
            func matchesGrantee(_ grant: KeyGrant) -> Bool {
                grantee == nil || grant.grantee == grantee || grant.grantee == input.grantee
            }
            let window = try input.list.paging.window(of: key.arn, defaultLimit: KMSPaging.defaultGrantLimit, call)
            let grants = try call.store.runQuery { store -> [KeyGrant] in
                if input.isForService { return [] }
                guard let id = input.grantID else {
                    return try store.kms.grants(
                        on: key.id, after: window.after, limit: window.limit, where: matchesGrantee)
                }
                return [try store.kms.grant(id, on: key.id)].compactMap { $0 }.filter(matchesGrantee)
            }
            return try input.list.paging.page(of: grants, about: key.arn, call)
        }
    }

    enum ListRetirableGrants: KMSQuery {
        struct Input: InputStructure {
            let retiringPrincipal: String
            let paging: KMSPaging

            init(reading members: inout Members) {
                members.optional("RetiringServicePrincipal", UnsupportedShape("grants for services"))
                retiringPrincipal = members.required("RetiringPrincipal", KMSShapes.principal)
                paging = KMSPaging(reading: &members)
            }
        }

        static func target(of input: Input, _ call: Call) -> AnyResource { AnyResource() }

        static func answer(_ input: Input, on _: Void, _ call: Call) throws(APIError) -> ClosureOutput {
            guard
                ResourceName(arn: input.retiringPrincipal)?.account ?? input.retiringPrincipal == call.principal.account
            else {
                throw APIError(
                    .kms(.invalidARN), "The retiring principal must be one of your account: \(input.retiringPrincipal)")
            }
            let principal = try call.grantPrincipal(input.retiringPrincipal)
            // As in ListGrants, an older grant may hold the ARN.
            let names = [principal, input.retiringPrincipal]
            let grants = try call.store.runQuery { try $0.kms.grants(retirableBy: names) }
            return try input.paging.page(of: grants.sorted { $0.id < $1.id }, about: principal, call)
        }
    }
}

extension KMSPaging {
    fileprivate static let defaultGrantLimit = 50

    fileprivate func page(of grants: [KeyGrant], about listID: String, _ call: Call) throws(APIError) -> ClosureOutput {
        /// Returns the principal's ARN, or its unique ID if the principal was deleted.
        @Sendable func displayName(_ principal: String) -> String {
            (try? call.services.identities.arn(ofPrincipal: principal)) ?? principal
        }
        return try page("Grants", grants, of: listID, defaultLimit: Self.defaultGrantLimit, call, sortKey: \.id) {
            json, grant in
            json.member("KeyId", grant.key.arn(in: call.services.scope))
            json.member("GrantId", grant.id)
            json.member("Name", grant.name ?? "")
            json.member("CreationDate", grant.createdAt)
            json.member("GranteePrincipal", displayName(grant.grantee))
            json.member("RetiringPrincipal", ifPresent: grant.retiringPrincipal.map(displayName))
            json.member("IssuingAccount", call.rootARN(of: grant.issuer))
            json.array("Operations", grant.scope.operations) { $0.string($1) }
            guard let constraint = grant.scope.constraint else { return }
            json.object("Constraints") { json in
                json.name(constraint.memberName)
                json.object { json in
                    for pair in constraint.context.pairs {
                        json.name(pair.key.rawValue)
                        json.string(pair.value)
                    }
                }
            }
        }
    }
}
