internal import AWSClient
internal import AccessRequestClient
internal import AccessRequests
internal import ArgumentParser
internal import CommandLine
internal import Exposure
internal import HTTPClient
internal import IAM
internal import Identities
internal import JSON
internal import Operator

extension AccessCommands.Revoke {
    private struct Result: Encodable {
        let changed: Bool
        /// True if the grant needed approval, so that its requests and approvals have ended; otherwise nil.
        let endedApprovals: Bool?
        let remaining: [GrantRow]
        /// Nil if it was not checked.
        let otherAccess: [String]?
        /// Nil if they were not checked.
        let personalLogins: [CoveredLogin]?
    }

    func revokeFromPeople() async throws {
        let pattern = try target.pattern()
        let client = try options.client(retryPolicy: .conflicts)
        let check = try await RevocationCheck(client)
        let answer = try await client.callAccessAPI(DeleteAccessGrant.name) { target.writeGrant(on: pattern, to: &$0) }
        let (kind, name) = (target.team.isEmpty ? "person" : "team", (target.team + target.person)[0])
        let regions = await check.confirmation(
            ofGrant: "\(kind) \(name) \(target.access) \(pattern?.text ?? "*")", isRemoved: answer.isTrue("Changed"))
        let other = await OtherAccess(
            kind: kind, name: name,
            revoked: answer.isTrue("Changed") ? pattern : nil, asking: client)
        let removed = answer.list("Removed").map(GrantRow.init)
        let result = Result(
            changed: answer.isTrue("Changed"), endedApprovals: removed.contains { $0.approvers != nil } ? true : nil,
            remaining: answer.list("Remaining").map(GrantRow.init),
            otherAccess: other.sources, personalLogins: other.personalLogins)
        var lines = result.changed ? ["Removed the grant."] : regions.isRepeat ? [Self.repeatSentence] : []
        if result.endedApprovals == true { lines.append("All its requests and approvals have ended.") }
        if !result.remaining.isEmpty { lines += ["These remain:"] + result.remaining.map { "  " + $0.sentence } }
        if !target.person.isEmpty {
            lines.append("The grants of their teams still count. See who has access: conclave access who-can SECRET")
        }
        let isDone = result.changed || regions.isRepeat
        let noGrant = regions.failure(
            ofMissingGrant:
                "there is no such grant, so nothing was changed; 'conclave access list' shows the grants")
        defer { if result.changed { other.printNotes() } }
        try CommandReport(
            regions.adding(to: result), text: lines.map { $0.asOneLine + "\n" }.joined() + (isDone ? regions.text : ""),
            warnings: removed.flatMap(\.fileWarnings), failure: isDone ? regions.failure : noGrant
        ).print(as: options.format)
    }
}

extension AccessCommands {
    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the account's grants: who, what, which right, and until when.",
            discussion: """
                It shows what 'access grant' and 'sign-in grant' made, who has AdministratorAccess, and \
                what the role conclave-people allows. It then names the other policies that give access; for their \
                effect on a secret, ask 'conclave access who-can'.

                Example:
                  conclave access list
                """)

        @OptionGroup var options: ClientOptions

        private struct Result: Encodable {
            let grants: [GrantRow]
            let otherRights: [String]
            let serviceRoles: [String]

            var otherText: String {
                [("These give access too:", otherRights), ("Functions and runners:", serviceRoles)]
                    .filter { !$0.1.isEmpty }
                    .map { title, lines in "\n\(title)\n" + lines.map { "  \($0.asOneLine)\n" }.joined() }.joined()
            }
        }

        private func fetchGrants(_ client: APIClient) async throws -> [GrantRow] {
            do {
                return try await client.listAll("Grants", of: ListAccessGrants.name).map(GrantRow.init)
            } catch let failure as ClientFailure where failure.code == "AccessDeniedException" {
                throw CommandFailure("\(failure). Your own teams and grants: conclave whoami")
            }
        }

        func run() async throws {
            let client = try options.client(retryPolicy: .query)
            let grants = try await fetchGrants(client)
            let rows = grants.map { grant in
                [
                    "\(grant.kind) \(grant.jobs ?? grant.name)"
                        + (grant.otherIssuer ? " (of \(grant.issuer ?? ""))" : ""),
                    grant.scopeText,
                    grant.right + (grant.requireMfa ? ", with MFA" : ""), grant.expiresAt ?? "-",
                    grant.approvalText ?? "-",
                ]
            }
            let sharedRights = grants.filter { $0.kind == "role" && $0.name == AccessGrant.roleName }.flatMap { grant in
                grant.allows?.map { "\(grant.scopeText): \($0)" } ?? ["\(grant.right) \(grant.scopeText)"]
            }
            let sharedText =
                sharedRights.isEmpty
                ? ""
                : "\nEverybody who has a grant or approves requests also has these rights of the role "
                    + "\(AccessGrant.roleName), without approval:\n"
                    + sharedRights.map { "  \($0.asOneLine)\n" }.joined()
            let others = try await client.callAccessAPI(ListAccessGrants.name) { $0.member("OtherRights", true) }
            let result = Result(
                grants: grants, otherRights: others.list("OtherRights").compactMap(\.text),
                serviceRoles: others.list("ServiceRoles").compactMap(\.text))
            let table =
                grants.isEmpty
                ? "There are no grants. Make one: conclave access grant --team TEAM --read 'FOLDER/*'\n"
                : TextTable.text(["WHO", "WHAT", "RIGHT", "UNTIL", "APPROVAL"], rows) + sharedText
            var seen: Set<String> = []
            let warnings = grants.flatMap { $0.warnings ?? [] }.filter { seen.insert($0).inserted }.map(\.asOneLine)
            try CommandReport(result, text: table + result.otherText, warnings: warnings).print(as: options.format)
        }
    }
}

extension Grantee {
    /// Returns nil also if the caller may not list the grants.
    func listedRow(of grant: SecretGrant) async -> GrantRow? {
        try? await client.listAll("Grants", of: ListAccessGrants.name).map(GrantRow.init).first { row in
            let holder = row.role.map { "role/\($0)" } ?? "\(row.kind)/\(row.name)"
            return row.policyName == grant.policyName && holder.lowercased() == "\(kind.rawValue)/\(name)".lowercased()
        }
    }
}

/// A grant in a response, as the commands print it.
struct GrantRow: Encodable {
    let kind: String
    let name: String
    let right: String
    let pattern: String?
    let role: String?
    let policyName: String?
    let allows: [String]?
    let issuer: String?
    let platform: String?
    let branch: String?
    let environment: String?
    let repositoryId: String?
    /// Describes a repository with its branch and environment.
    let jobs: String?
    let otherIssuer: Bool
    let expiresAt: String?
    let requireMfa: Bool
    let approvers: String?
    let approverTeams: [String]?
    let approverPeople: [String]?
    let maxDurationSeconds: Int?
    let rotateAfter: Bool
    let showNames: Bool?
    let managedBy: [String]?
    let warnings: [String]?

    init(_ json: JSONValue) {
        kind = json["Kind"]?.text ?? ""
        name = json["Name"]?.text ?? ""
        right = json["Right"]?.text ?? ""
        pattern = json["Pattern"]?.text
        role = json["Role"]?.text
        policyName = json["PolicyName"]?.text
        allows = json.texts(ifPresent: "Allows")
        issuer = json["Issuer"]?.text
        let trust = RepositoryTrust(row: json)
        platform = trust?.platform.rawValue
        branch = trust?.branch
        environment = trust?.environment
        repositoryId = trust?.repositoryID
        jobs = trust?.label
        otherIssuer = json.isTrue("OtherIssuer")
        expiresAt = json.time("ExpiresAt")
        requireMfa = json.isTrue("RequireMfa")
        approvers = json["Approvers"]?.text
        approverTeams = json.texts(ifPresent: "ApproverTeams")
        approverPeople = json.texts(ifPresent: "ApproverPeople")
        maxDurationSeconds = json["MaxDurationSeconds"]?.integer(in: 1...Int.max)
        rotateAfter = json.isTrue("RotateAfter")
        showNames = json.isTrue("ShowNames") ? true : nil
        managedBy = json.texts(ifPresent: "ManagedBy")
        warnings = json.texts(ifPresent: "Warnings")
    }

    var scopeText: String {
        if allows != nil, let policyName { return "policy \(policyName)" }
        return pattern ?? role.map { "role \($0)" } ?? (right == "audit" ? "no values" : "everything")
    }

    var approvalText: String? {
        approvers.map {
            "by \($0), for up to \(DurationText.text(Int64(maxDurationSeconds ?? 1)))"
                + (rotateAfter ? ", then rotate" : "") + (showNames == true ? ", names visible" : "")
        }
    }

    /// What to tell whoever removes this grant.
    var fileWarnings: [String] { (managedBy ?? []).map { GrantRevocation.warning(aboutFile: $0.asOneLine) } }

    var sentence: String {
        let action =
            pattern.map { "\(right == "read" ? "read" : "read and write") \($0)" }
            ?? (right == "audit" ? "audit the account, and read no value" : "do everything")
        let terms = [
            requireMfa ? " with a second factor" : nil, expiresAt.map { " until \($0)" },
            approvalText.map { " after approval \($0)" },
        ]
        return "the \(kind) \(name) can \(action)" + terms.compactMap(\.self).joined()
    }
}
