internal import ArgumentParser

/// The options that filter audit records.
struct AuditFilter: ParsableArguments {
    @Option(
        help:
            "Who called: the name or ARN of a user, a role or a session, root, or an access key id. Names match in any case, and may have *."
    )
    var principal: String?

    @Option(help: "The name or ARN of a secret, ssm:NAME for a parameter, or a pattern: 'prod/payments/*'.")
    var secret: String?

    @Option(
        help: "An operation or an event, in any case: GetSecretValue, get-secret-value, iam:CreateUser, 'Rotation*'.")
    var action: String?

    @Option(help: "ok, denied, failed, or unknown for a fault of the server's.")
    var outcome: String?

    @Option(help: "The number of the caller's account, or of the secret's.")
    var account: String?

    @Option(help: "The id of a request, as its answer had it.")
    var requestId: String?

    @Option(help: ArgumentHelp("An access request: its own steps, and the calls that it allowed.", valueName: "id"))
    var accessRequest: String?

    @Option(
        help:
            "From this time on: yesterday, today, 2026-01-31 (days begin at 00:00 UTC), 2026-01-31T12:00:00Z, or an age: 30m, 1h, 2d, 1w."
    )
    var since: String?

    @Option(help: "Before this time.")
    var until: String?

    /// Hints, as full sentences, on why the given options may have matched nothing.
    var hints: [String] {
        [
            secret.map { _ in "--secret matches a whole name, with its case; * stands for any characters." },
            secret?.hasPrefix("/") == true ? "For a parameter, write ssm: before its name." : nil,
            principal.map { _ in "--principal matches a whole name, in any case; * stands for any characters." },
        ].compactMap { $0 }
    }

    /// - Throws: If an option is invalid. This check runs before any node is contacted.
    func makeSearch(_ order: SearchAuditRecords.Order) throws -> SearchAuditRecords {
        var search = SearchAuditRecords(
            principal: principal, secret: secret, action: action, outcome: outcome, requestId: requestId)
        search.account = account
        search.accessRequest = accessRequest
        search.since = since
        search.until = until
        search.order = order
        _ = try search.makeQuery(knownActions: [])
        return search
    }
}
