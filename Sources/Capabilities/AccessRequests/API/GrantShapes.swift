package import API
package import Identities
package import JSON

/// The limits of the members that grants and requests share.
package enum GrantShapes {
    /// A team or a person.
    package static let name = StringShape(1...255)
    package static let approverCountMax = 20
    package static let approverNames = StringListShape(element: name)
    /// The size of ``Identities/AccessGrant/ApprovalTerms/approvers``, which each request stores.
    package static let approversByteCountMax = AccessRequestRecord.textByteCountMax
    package static let right = StringShape(oneOf: SecretGrant.Access.allCases.map(\.rawValue))
    static let requestableRight = StringShape(
        oneOf: SecretGrant.Access.allCases.filter { $0 != .audit }.map(\.rawValue))
    package static let approvalSecondsMax: Int64 = 30 * 86_400
    package static let approvalSeconds = IntegerShape(range: 1...approvalSecondsMax)
    package static let approvalSecondsDefault: Int64 = 3_600
    static let pattern = StringShape(1...1_024)
    package static let requestID = StringShape(1...64)
}

/// The members `Right` and `Pattern`.
package struct AccessScopeInput: Sendable {
    private let right: SecretGrant.Access
    private let pattern: String?

    package init(right: String?, reading members: inout Members) {
        self.right = right.flatMap(SecretGrant.Access.init) ?? .read
        pattern = members.optional("Pattern", GrantShapes.pattern)
    }

    /// - Returns: The pattern `*` for an administrator or an auditor.
    package func validated() throws(APIError) -> (right: SecretGrant.Access, pattern: SecretPattern) {
        guard right.takesPattern == (pattern != nil) else {
            throw APIError(.validation, "Give a Pattern for the rights read and write, and none for admin and audit.")
        }
        return (right, try SecretPattern(input: pattern ?? "*"))
    }
}

extension SecretPattern {
    init(input text: String) throws(APIError) {
        do { try self.init(text) } catch { throw APIError(.validation, "The pattern \(error.reason).") }
    }
}

/// A grant of any kind, in a response.
package struct GrantOutput: OutputStructure {
    package let kind: String
    package let name: String
    package let right: String
    package var pattern: String?
    package var grantID: String?
    package var role: String?
    package var policyName: String?
    /// For the right `policy`: what each Allow statement of the policy allows, in words.
    package var allows: [String] = []
    package var issuer: String?
    /// For the kind `repository`: which of its jobs have the grant.
    package var jobs: (platform: String, branch: String?, environment: String?, repositoryID: String?)?
    package var hasOtherIssuer = false
    package var requiresSecondFactor = false
    /// The names of the files of `conclave apply` that declare the grant.
    package var managedBy: [String] = []
    /// Why the grant may not have its intended effect.
    package var warnings: [String] = []
    package var bypassingRoles: [(role: String, warning: String)] = []
    /// Nil unless this is a grant to a team or person.
    package private(set) var grant: AccessGrant?

    package init(kind: String, name: String, right: String) {
        self.kind = kind
        self.name = name
        self.right = right
    }

    package init(_ grant: AccessGrant) {
        self.init(kind: grant.grantee.kind.rawValue, name: grant.grantee.name, right: grant.right.rawValue)
        pattern = grant.right.takesPattern ? grant.pattern : nil
        issuer = grant.issuer
        requiresSecondFactor = grant.requiresSecondFactor
        managedBy = grant.managedBy ?? []
        self.grant = grant
    }

    package func write(to json: inout JSONWriter) {
        json.member("Kind", kind)
        json.member("Name", name)
        json.member("Right", right)
        json.member("Pattern", ifPresent: pattern)
        json.member("GrantId", ifPresent: grantID)
        json.member("Role", ifPresent: role)
        json.member("PolicyName", ifPresent: policyName)
        if !allows.isEmpty { json.array("Allows", allows) { $0.string($1) } }
        json.member("Issuer", ifPresent: issuer)
        json.member("Platform", ifPresent: jobs?.platform)
        json.member("Branch", ifPresent: jobs?.branch)
        json.member("Environment", ifPresent: jobs?.environment)
        json.member("RepositoryId", ifPresent: jobs?.repositoryID)
        if hasOtherIssuer { json.member("OtherIssuer", true) }
        if requiresSecondFactor { json.member("RequireMfa", true) }
        if let expiresAt = grant?.expiresAt { json.member("ExpiresAt", expiresAt) }
        if !managedBy.isEmpty { json.array("ManagedBy", managedBy) { $0.string($1) } }
        if !warnings.isEmpty { json.array("Warnings", warnings) { $0.string($1) } }
        if !bypassingRoles.isEmpty {
            json.array("BypassingRoles", bypassingRoles) { json, bypass in
                json.object {
                    $0.member("Role", bypass.role)
                    $0.member("Warning", bypass.warning)
                }
            }
        }
        guard let approval = grant?.approval else { return }
        json.members(approvers: approval.approvers, list: approval.approverList)
        json.member("MaxDurationSeconds", approval.maxSeconds)
        json.member("RotateAfter", approval.rotatesAfter)
        if approval.showsNames { json.member("ShowNames", true) }
    }
}

extension JSONWriter {
    mutating func members(approvers: String, list: [AccessGrant.Grantee]?) {
        member("Approvers", approvers)
        guard let list else { return }
        array("ApproverTeams", list.filter { $0.kind == .team }) { $0.string($1.name) }
        array("ApproverPeople", list.filter { $0.kind == .person }) { $0.string($1.name) }
    }
}

extension SecretGrant.Access {
    /// What to tell whoever gives this right for a limited time.
    package func temporaryAccessWarnings(byApproval: Bool) -> [String] {
        guard self == .admin else { return [] }
        let sessions =
            byApproval ? "" : " If you end the access early, their sessions from AssumeRole last up to an hour longer."
        return [
            "An administrator can make their access permanent, for example with a new grant or an access key."
                + sessions
        ]
    }
}
