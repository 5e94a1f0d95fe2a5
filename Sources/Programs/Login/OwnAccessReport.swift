internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// A signed-in person's teams, grants and approved requests, for `conclave whoami`.
struct OwnAccessReport: Encodable {
    /// A grant, or an approved request.
    struct Row: Encodable {
        /// `team`, `person` or `request`.
        let kind: String
        let name: String
        let right: String
        let pattern: String?
        let expiresAt: String?
        let requireMfa: Bool
        /// Nil unless the right needs an approval.
        let approvers: String?

        init(_ json: JSONValue) {
            let requestID = json["RequestId"]?.text
            kind = json["Kind"]?.text ?? "request"
            name = requestID ?? json["Name"]?.text ?? ""
            right = json["Right"]?.text ?? ""
            pattern = json["Pattern"]?.text
            expiresAt = json.time("ExpiresAt")
            requireMfa = if case .bool(true)? = json["RequireMfa"] { true } else { false }
            approvers = requestID == nil ? json["Approvers"]?.text : nil
        }
    }

    let teams: [String]
    let grants: [Row]
    let notes: [String]

    /// Fails unless the caller is a signed-in person.
    init?(asking client: APIClient) async throws {
        let answer = try await client.call("DescribeOwnAccess", of: "Conclave", isIdempotent: true) { _ in }
        let body = try answer.successBody()
        guard body["Teams"] != nil else { return nil }
        teams = body.list("Teams").compactMap(\.text)
        grants = (body.list("Grants") + body.list("Approvals")).map(Row.init)
        notes = body.list("Notes").compactMap(\.text)
    }

    var text: String {
        let rows = grants.map { grant in
            [
                grant.pattern ?? (grant.right == "audit" ? "no values" : "everything"),
                grant.right + (grant.requireMfa ? ", with MFA" : ""),
                "\(grant.kind) \(grant.name)", grant.expiresAt ?? "-", grant.approvers.map { "by \($0)" } ?? "-",
            ]
        }
        let hint = "To ask for an approval: conclave access request NAME --reason TEXT"
        let lines = notes + (grants.contains { $0.approvers != nil } ? [hint] : [])
        let teamList = teams.isEmpty ? "none" : teams.joined(separator: ", ").asOneLine
        return "\(LineWrapping.wrap(teamList, after: "Teams:    "))\n"
            + (rows.isEmpty
                ? "Grants:   none in this session\n"
                : "\n" + TextTable.text(["WHAT", "RIGHT", "THROUGH", "UNTIL", "APPROVAL"], rows))
            + lines.map { LineWrapping.wrap($0.asOneLine) + "\n" }.joined()
    }
}
