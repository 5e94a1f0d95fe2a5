internal import API
internal import Identities

/// GetAccountAuthorizationDetails: returns all identities and policies of the account, for audits.
enum GetAccountAuthorizationDetails: IAMRead {
    static let name = "GetAccountAuthorizationDetails"
    private static let entityByteCountMax = 4 << 20

    struct Request: IAMRequest {
        let kinds: Set<EntityKind>
        let page: PageMembers

        init(reading members: inout IAMMembers) {
            let kind = IAMShapes.oneOf(EntityKind.allCases.map(\.rawValue))
            kinds = Set(
                (members.optional("Filter", QueryList(StringListShape(element: kind))) ?? []).compactMap {
                    EntityKind(rawValue: $0)
                })
            page = PageMembers(reading: &members)
        }
    }

    struct Output: XMLOutput {
        let details: Page<EntityDetail>

        func write(to xml: inout XMLWriter) {
            let details = details.elements
            let users = details.compactMap { detail in
                if case .user(let user, let groups) = detail.entity {
                    (detail: detail, user: user, groups: groups)
                } else {
                    nil
                }
            }
            xml.list("UserDetailList", users) { element, xml in
                xml.identity(element.user.identity, "User")
                xml.entityPolicies(of: element.detail, "User")
                xml.list("GroupList", element.groups)
                xml.boundaryAndTags(element.user.permissionsBoundary, element.user.tags)
            }
            let groups = details.compactMap { detail in
                if case .group(let group) = detail.entity { (detail: detail, group: group) } else { nil }
            }
            xml.list("GroupDetailList", groups) { element, xml in
                xml.identity(element.group, "Group")
                xml.entityPolicies(of: element.detail, "Group")
            }
            let roles = details.compactMap { detail in
                if case .role(let role, let profiles) = detail.entity {
                    (detail: detail, role: role, profiles: profiles)
                } else {
                    nil
                }
            }
            xml.list("RoleDetailList", roles) { element, xml in
                xml.role(element.role)
                xml.entityPolicies(of: element.detail, "Role")
                xml.list("InstanceProfileList", element.profiles) { $1.instanceProfile($0) }
                xml.boundaryAndTags(element.role.permissionsBoundary, element.role.tags)
                xml.lastUse(of: element.role)
            }
            let policies = details.compactMap { detail in
                if case .policy(let policy, let versions) = detail.entity {
                    (policy: policy, versions: versions)
                } else {
                    nil
                }
            }
            xml.list("Policies", policies) { element, xml in
                xml.policy(element.policy)
                xml.list("PolicyVersionList", element.versions) { $1.policyVersion($0, withDocument: true) }
            }
            xml.endOfPage(self.details.nextMarker)
        }
    }

    static func targetResource(of request: Request, _ call: Call) -> Resource { .wholeAccount }

    static func answer(_ request: Request, from iam: AccountIdentities, _ call: Call) throws(IdentityFailure) -> Output
    {
        let details = iam.details(try request.page.pageRequest(), kinds: request.kinds)
        // Limit the size of one entity: each instance profile repeats its role, and a role cannot be split across
        // pages.
        guard details.elements.allSatisfy({ $0.documentByteCount <= entityByteCountMax }) else {
            throw IdentityFailure(
                .limitExceeded,
                "A role and its instance profiles take more than \(entityByteCountMax) bytes. Leave roles out with Filter."
            )
        }
        return Output(details: details)
    }
}

extension XMLWriter {
    fileprivate mutating func entityPolicies(of detail: EntityDetail, _ entityType: String) {
        list("\(entityType)PolicyList", detail.inlinePolicies) {
            $1.element("PolicyName", $0.name)
            $1.element("PolicyDocument", document: $0.document)
        }
        list("AttachedManagedPolicies", detail.attachedPolicies) { $1.attachedPolicy($0) }
    }
}
