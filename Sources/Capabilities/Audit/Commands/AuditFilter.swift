internal import ArgumentParser
internal import AuditTrail
internal import CommandLine
internal import Encodings

/// The options that filter audit records. A repeated filter matches any of its values.
struct AuditFilter: ParsableArguments {
    static let title = "Filters (repeat one for any of several values, except a time)"

    @Option(
        help:
            "Who called: the name or ARN of a user, a role or a session, root, or an access key id, which includes its sessions. Names match in any case, and may have *."
    )
    var principal: [String] = []

    @Option(help: "The name or ARN of a secret, ssm:NAME for a parameter, a folder, or a pattern: 'prod/payments/*'.")
    var secret: [String] = []

    @Option(
        help: "An operation or an event, in any case: GetSecretValue, get-secret-value, iam:CreateUser, 'Rotation*'.")
    var action: [String] = []

    @Option(help: "ok, denied, failed, or unknown for a fault of the server's.")
    var outcome: [String] = []

    @Option(help: "The number of the caller's account, or of the secret's.")
    var account: [String] = []

    @Option(help: "The id of a request, as its answer had it.")
    var requestId: [String] = []

    @Option(help: ArgumentHelp("An access request: its own steps, and the calls that it allowed.", valueName: "id"))
    var accessRequest: [String] = []

    @Option(
        help: ArgumentHelp(
            "From this time on: yesterday, today, 2026-01-31 (days begin at 00:00 UTC), 2026-01-31T12:00:00Z, or an age: 30m, 1h, 2d, 1w.",
            valueName: "time")
    )
    var since: String?

    @Option(help: ArgumentHelp("Before this time.", valueName: "time"))
    var until: String?

    /// Says that nothing matches, with hints on why.
    var noMatchText: String {
        [
            "No record matches.",
            secret.first.map { _ in "--secret matches a whole name, with its case; * stands for any characters." },
            secret.contains { $0.hasPrefix("/") } ? "For a parameter, write ssm: before its name." : nil,
            principal.first.map { _ in "--principal matches a whole name, in any case; * stands for any characters." },
        ].compactMap { $0 }.joined(separator: " ")
    }

    /// For an empty result where standard output has only records.
    func reportUnmatchedNames() {
        if !(secret + principal).isEmpty { FileHandles.printToStandardError(noMatchText) }
    }

    private static func isAccount(_ text: String) -> Bool {
        text.utf8.count == 12 && text.allSatisfy { $0.isASCII && $0.isNumber }
    }

    private static func isMalformed(secret text: String) -> Bool {
        if text.contains(where: \.isWhitespace) { return true }
        guard text.hasPrefix("arn:"), !TextPattern.hasWildcard(text) else { return false }
        guard let arn = ARN(text), !arn.partition.isEmpty, !arn.service.isEmpty else { return true }
        guard let fieldCount = ["secretsmanager": 2, "ssm": 1][arn.service] else { return false }
        return arn.region.isEmpty || arn.account.isEmpty || arn.resourceFields.count != fieldCount
    }

    /// - Throws: If an option is invalid. This check runs before any node is contacted.
    func makeSearch(_ order: SearchAuditRecords.Order) throws -> SearchAuditRecords {
        let secret = secret.map { NameSelection($0).patternText }
        if let text = secret.first(where: Self.isMalformed) {
            throw CommandFailure(
                "--secret \(text.debugDescription) is not a valid name or ARN; check its spaces, colons and region")
        }
        if let text = account.first(where: { !Self.isAccount($0) }) {
            throw CommandFailure("--account \(text.debugDescription) is not an account; give its 12 digits")
        }
        var search = SearchAuditRecords(
            principal: principal.first, secret: secret.first, action: action.first, outcome: outcome.first,
            requestId: requestId.first)
        search.account = account.first
        search.accessRequest = accessRequest.first
        search.principals = principal.furtherValues
        search.secrets = secret.furtherValues
        search.actions = action.furtherValues
        search.outcomes = outcome.furtherValues
        search.requestIds = requestId.furtherValues
        search.accounts = account.furtherValues
        search.accessRequests = accessRequest.furtherValues
        search.since = try since.map { try Moment($0, option: "--since").canonicalText }
        search.until = try until.map { try Moment($0, option: "--until").canonicalText }
        search.order = order
        _ = try search.makeQuery(knownActions: [])
        return search
    }
}

extension [String] {
    /// The values that differ from the first. Nil if there are none.
    var furtherValues: [String]? {
        let others = filter { $0 != first }
        return others.isEmpty ? nil : others
    }
}
