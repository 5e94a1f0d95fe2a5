internal import AWSClient
internal import AccessRequestClient
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import Identities
internal import JSON

/// A role, user or group whose policies a command reads and changes. Every call is idempotent.
struct Grantee {
    /// The raw values are spelled as in the names of IAM's operations.
    enum Kind: String { case role = "Role", user = "User", group = "Group" }

    /// IAM's maximum page size, which covers all policies or groups that one identity can have.
    private static let maxPageSize = ["MaxItems": "1000"]

    let kind: Kind
    let name: String
    let client: APIClient

    var displayName: String { "the \(kind.rawValue.lowercased()) \(name.asOneLine)" }

    func arn() async throws -> String {
        // Filter by kind, because GetGroup also returns the members' ARNs.
        guard
            let arn = try await callForGrantee("Get\(kind.rawValue)", ignoring: "NoSuchEntity")?.texts("Arn").first(
                where: isOfSameKind)
        else {
            let command =
                switch kind {
                case .role: "conclave sign-in grant"
                case .user: "conclave access key create \(name.asOneLine.asShellWord)"
                case .group: "conclave with aws iam create-group --group-name \(name.asOneLine.asShellWord)"
                }
            throw CommandFailure(
                "\(displayName) does not exist; check the name, or create it with '\(command)'"
                    + (kind == .group ? "; for a group of your identity provider, use --team" : "")
                    + (kind == .role ? " for people; for CI jobs, use --github or --gitlab instead of --role" : ""))
        }
        return arn
    }

    private func isOfSameKind(_ arn: String) -> Bool { ARN(arn)?.resourcePath[0] == kind.rawValue.lowercased() }

    // MARK: Reading

    func inlinePolicyNames() async throws -> [String] {
        try await callForGrantee("List\(kind.rawValue)Policies", Self.maxPageSize)?.texts("member") ?? []
    }

    func inlinePolicy(_ policy: String) async throws -> String? {
        Self.percentDecoded(
            try await callForGrantee("Get\(kind.rawValue)Policy", ["PolicyName": policy], ignoring: "NoSuchEntity")?
                .text(
                    "PolicyDocument"))
    }

    func attachedPolicyARNs() async throws -> [String] {
        try await callForGrantee("ListAttached\(kind.rawValue)Policies", Self.maxPageSize)?.texts("PolicyArn") ?? []
    }

    func managedPolicy(_ arn: String) async throws -> String? {
        guard
            let version = try await iam("GetPolicy", ["PolicyArn": arn], ignoring: "NoSuchEntity")?.text(
                "DefaultVersionId")
        else { return nil }
        return Self.percentDecoded(
            try await iam("GetPolicyVersion", ["PolicyArn": arn, "VersionId": version], ignoring: "NoSuchEntity")?.text(
                "Document"))
    }

    func groups() async throws -> [Grantee] {
        guard kind == .user else { return [] }
        return try await callForGrantee("ListGroupsForUser", Self.maxPageSize)?.texts("GroupName").map {
            Grantee(kind: .group, name: $0, client: client)
        } ?? []
    }

    private static func percentDecoded(_ document: String?) -> String? {
        document.map { String(decoding: $0.percentDecoded, as: UTF8.self) }
    }

    // MARK: Changing

    /// - Returns: Whether anything changed, and the bypasses of approvals that were accepted.
    func add(_ grant: SecretGrant, acceptsBypass: Bool = false) async throws -> (changed: Bool, bypasses: [String]) {
        let answer = try await editOnNode { json in
            json.member("Right", grant.access.rawValue)
            json.member("Pattern", grant.pattern.text)
            json.member("OverwriteEdited", true)
            if acceptsBypass { json.member("AcceptBypass", true) }
        }
        return (answer.isTrue("Changed"), answer.list("Bypasses").compactMap(\.text))
    }

    /// - Returns: Whether there was such a grant.
    func remove(_ grant: SecretGrant) async throws -> Bool {
        try await editOnNode { $0.member("RemovePolicyName", grant.policyName) }.isTrue("Changed")
    }

    private func editOnNode(_ write: (inout JSONWriter) -> Void) async throws -> JSONValue {
        try await client.callAccessAPI("EditPolicyGrant") { json in
            switch kind {
            case .role: json.member("RoleName", name)
            case .user: json.member("UserName", name)
            case .group: json.member("GroupName", name)
            }
            write(&json)
        }
    }

    // MARK: Calls

    /// Calls IAM with the grantee's name added as `RoleName`, `UserName` or `GroupName`.
    private func callForGrantee(_ action: String, _ form: [String: String] = [:], ignoring ignoredCode: String = "")
        async throws -> XMLAnswer?
    {
        try await iam(action, form.merging(["\(kind.rawValue)Name": name]) { own, _ in own }, ignoring: ignoredCode)
    }

    /// - Returns: Nil if the call fails with the error code `ignoredCode`.
    private func iam(_ action: String, _ form: [String: String], ignoring ignoredCode: String) async throws
        -> XMLAnswer?
    {
        do { return try await client.iam(action, form, isIdempotent: true) } catch let failure as ClientFailure {
            guard failure.code == ignoredCode else { throw failure }
            return nil
        }
    }
}
