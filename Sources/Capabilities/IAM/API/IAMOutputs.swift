internal import API
internal import Identities

/// A page of a list.
struct PageOutput<Element: Sendable>: XMLOutput {
    let name: String
    let page: Page<Element>
    let writeElement: @Sendable (Element, inout XMLWriter) -> Void

    init(_ name: String, _ page: Page<Element>, _ writeElement: @escaping @Sendable (Element, inout XMLWriter) -> Void)
    {
        self.name = name
        self.page = page
        self.writeElement = writeElement
    }

    func write(to xml: inout XMLWriter) {
        xml.list(name, page.elements, writeElement)
        xml.endOfPage(page.nextMarker)
    }
}

/// A single entity, wrapped in its own XML element.
struct ElementOutput: XMLOutput {
    let name: String
    let writeContent: @Sendable (inout XMLWriter) -> Void

    init(_ name: String, _ writeContent: @escaping @Sendable (inout XMLWriter) -> Void) {
        self.name = name
        self.writeContent = writeContent
    }

    func write(to xml: inout XMLWriter) { xml.element(name) { writeContent(&$0) } }
}

/// Writes the structures of IAM's model. The set of members differs between operations (iam-api.md sections 5 to 9).
extension XMLWriter {
    /// Writes the pagination members. `IsTruncated` is always present.
    mutating func endOfPage(_ marker: String?) {
        element("IsTruncated", marker != nil)
        element("Marker", marker)
    }

    /// - Parameter entityType: The prefix of the member names, such as `User`.
    mutating func identity(_ identity: Identity, _ entityType: String) {
        element("Path", identity.path)
        element("\(entityType)Name", identity.name)
        element("\(entityType)Id", identity.id)
        element("Arn", identity.arn)
        element("CreateDate", secondsSince1970: identity.createdAt)
    }

    mutating func tags(_ tags: [IAMTag]) { list("Tags", tags) { $1.tag($0) } }

    mutating func tag(_ tag: IAMTag) {
        element("Key", tag.key)
        element("Value", tag.value)
    }

    /// - Parameter includesDetails: Whether to write the tags and the permissions boundary, which lists omit.
    mutating func user(_ user: User, includesDetails: Bool) {
        identity(user.identity, "User")
        if includesDetails { boundaryAndTags(user.permissionsBoundary, user.tags) }
    }

    mutating func boundaryAndTags(_ boundary: String?, _ tags: [IAMTag]) {
        if let boundary {
            element("PermissionsBoundary") {
                $0.element("PermissionsBoundaryType", "Policy")
                $0.element("PermissionsBoundaryArn", boundary)
            }
        }
        if !tags.isEmpty { self.tags(tags) }
    }

    /// Writes the members of a role that every response includes.
    mutating func role(_ role: Role) {
        identity(role.identity, "Role")
        element("AssumeRolePolicyDocument", document: role.trustPolicy)
    }

    mutating func lastUse(of role: Role) {
        element("RoleLastUsed") { xml in
            guard let use = role.lastUse else { return }
            xml.element("LastUsedDate", secondsSince1970: use.at)
            xml.element("Region", use.region)
        }
    }

    mutating func policy(_ policy: ManagedPolicy) {
        identity(policy.identity, "Policy")
        element("DefaultVersionId", policy.defaultVersion)
        element("AttachmentCount", policy.attachmentCount)
        element("PermissionsBoundaryUsageCount", policy.boundaryCount)
        element("IsAttachable", true)
        element("UpdateDate", secondsSince1970: policy.updatedAt)
    }

    mutating func policyVersion(_ version: PolicyVersion, withDocument: Bool) {
        if withDocument { element("Document", document: version.document) }
        element("VersionId", version.id)
        element("IsDefaultVersion", version.isDefault)
        element("CreateDate", secondsSince1970: version.createdAt)
    }

    mutating func attachedPolicy(_ policy: AttachedPolicy) {
        element("PolicyName", policy.name)
        element("PolicyArn", policy.arn)
    }

    mutating func instanceProfile(_ profile: InstanceProfile) {
        identity(profile.identity, "InstanceProfile")
        list("Roles", profile.role.map { [$0] } ?? []) { $1.role($0) }
    }
}
