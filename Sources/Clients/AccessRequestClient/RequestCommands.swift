internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import JSON

/// The subcommands of `conclave access` with which people request access and answer requests.
package enum RequestCommands {
    package static var all: [any ParsableCommand.Type] {
        [Request.self, Requests.self, Approve.self, Deny.self, End.self]
    }

    struct Request: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "request", abstract: "Ask for temporary access, under a grant that needs approval.",
            discussion: """
                Once another person approves, the session that you have gets the access. The time counts from then.

                Example:
                  conclave access request 'prod/shop/db' --for 1h --reason 'Incident 4711'
                """)

        /// The API's limit for any grant.
        private static let durationSecondsMax: Int64 = 30 * 86_400

        @Argument(help: "A name, a folder, or a pattern with * and ? in quotes. For parameters, begin with ssm:.")
        var pattern: String?

        @Flag(help: "Ask to write as well.")
        var write = false

        @Flag(help: "Ask to be an administrator, instead of giving a pattern.")
        var admin = false

        @Option(
            name: .customLong("for"),
            help: ArgumentHelp("How long: 30m, 2h. Default: 1h, or the grant's limit.", valueName: "duration"))
        var duration: String?

        @Option(help: "Why you need it. The approvers and the audit trail see this text.")
        var reason: String

        @Option(help: ArgumentHelp("The team or person to ask, if several grants fit.", valueName: "team"))
        var approvers: String?

        @OptionGroup var options: ClientOptions

        func validate() throws {
            guard admin ? pattern == nil && !write : pattern != nil else {
                throw ValidationError("Give either a pattern or --admin.")
            }
        }

        func run() async throws {
            let seconds = try duration.map {
                try DurationText.seconds($0, option: "--for", max: Self.durationSecondsMax)
            }
            let client = try options.client()
            let answer = try await client.callAccessAPI("CreateAccessRequest") { json in
                json.member("Right", admin ? "admin" : write ? "write" : "read")
                json.member("Pattern", ifPresent: pattern.map { NameSelection($0).patternText })
                json.member("Reason", reason)
                json.member("Approvers", ifPresent: approvers)
                if let seconds { json.member("DurationSeconds", seconds) }
            }
            let request = RequestSummary(answer["Request"] ?? .null)
            try CommandReport(
                request,
                text: """
                    Requested: \(request.access) for \(request.duration).
                    To review it: conclave access requests \(request.id)
                    \(request.approversText.asOneLine) can approve it until \(request.expiresAt ?? ""):
                      conclave access approve \(request.id)

                    """
            ).print(as: options.format)
            await client.printMatchingNames(ofRequest: request.id, pattern: request.pattern)
        }
    }

    struct Requests: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "requests", abstract: "List your open requests, and those that you can approve.",
            discussion: """
                With the permission conclave:ListAccessRequests, it lists everybody's.

                Example:
                  conclave access requests --all
                """)

        /// Limits the calls that look up matching names, one for each request.
        private static let matchedRequestsMax = 10

        @Argument(help: "Show only this request, even if it has ended.")
        var id: String?

        @Flag(help: "Include the requests that ended in the last 7 days.")
        var all = false

        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            let entries = try await client.listAll("Requests", of: "ListAccessRequests") { json in
                json.member("RequestId", ifPresent: id)
                json.member("IncludeEnded", all)
            }
            let requests = entries.map(RequestSummary.init)
            let rows = requests.map {
                [$0.id, $0.who, $0.access, $0.duration, $0.stateText, $0.endedAt ?? $0.expiresAt ?? "", $0.reason]
            }
            try CommandReport(
                ["requests": requests],
                text: requests.isEmpty
                    ? "There are no \(all ? "" : "open ")requests.\n"
                    : TextTable.text(["ID", "PERSON", "ACCESS", "FOR", "STATE", "UNTIL", "REASON"], rows)
            ).print(as: options.format)
            guard options.format == .text else { return }
            if id != nil, let note = requests.first?.rotationNote {
                FileHandles.printToStandardError("Note: \(note.asOneLine)")
            }
            let matched = entries.filter { $0.isTrue(id == nil ? "CanApprove" : "CanEnd") }
            for request in matched.prefix(Self.matchedRequestsMax).map(RequestSummary.init) {
                await client.printMatchingNames(ofRequest: request.id, pattern: request.pattern)
            }
        }
    }

    struct Approve: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "approve", abstract: "Approve another person's request. Their access begins at once.",
            discussion: "Example:\n  conclave access approve 5d41402abc4b2a76")

        @OptionGroup var target: RequestTarget

        func run() async throws {
            try await target.call("ApproveAccessRequest") {
                "Approved for \($0.who): \($0.access) until \($0.expiresAt ?? "")."
            }
        }
    }

    struct Deny: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "deny", abstract: "Deny another person's request.",
            discussion: "Example:\n  conclave access deny 5d41402abc4b2a76")

        @OptionGroup var target: RequestTarget

        func run() async throws { try await target.call("DenyAccessRequest") { "Denied for \($0.who): \($0.access)." } }
    }

    struct End: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "end", abstract: "End an approved access early, or withdraw a request.",
            discussion: "Example:\n  conclave access end 5d41402abc4b2a76")

        @OptionGroup var target: RequestTarget

        func run() async throws { try await target.call("EndAccessRequest") { "Ended for \($0.who): \($0.access)." } }
    }
}

struct RequestTarget: ParsableArguments {
    @Argument(help: "The request, as 'conclave access requests' shows it.")
    var id: String

    @OptionGroup var options: ClientOptions

    fileprivate func call(_ operation: String, sentence: (RequestSummary) -> String) async throws {
        let client = try options.client()
        let answer = try await client.callAccessAPI(operation) { $0.member("RequestId", id) }
        let request = RequestSummary(answer["Request"] ?? .null)
        let text = sentence(request).asOneLine + "\n"
        try CommandReport(request, text: text, warnings: answer.list("Warnings").compactMap(\.text))
            .print(as: options.format)
        if request.rotation == "pending" {
            FileHandles.printToStandardError(
                "Note: what they read works until it is rotated. See the result: conclave access requests \(request.id)"
            )
        }
        guard request.state == "approved" else { return }
        await client.printMatchingNames(ofRequest: id, pattern: request.pattern)
    }
}

/// A request in a response, as the commands print it.
private struct RequestSummary: Encodable {
    let id: String
    let state: String
    let person: String
    let subject: String
    let email: String?
    let right: String
    let pattern: String?
    let reason: String
    let durationSeconds: Int
    let approvers: String
    let approverTeams: [String]?
    let approverPeople: [String]?
    let createdAt: String?
    let expiresAt: String?
    let approvedAt: String?
    let approvedBy: String?
    let endedAt: String?
    let endedBy: String?
    let rotation: String?
    let rotationNote: String?
    /// True or nil.
    let sessionsMayRemain: Bool?

    init(_ json: JSONValue) {
        id = json["RequestId"]?.text ?? ""
        state = json["State"]?.text ?? ""
        person = json["Person"]?.text ?? ""
        subject = json["Subject"]?.text ?? ""
        email = json["Email"]?.text
        right = json["Right"]?.text ?? ""
        pattern = json["Pattern"]?.text
        reason = json["Reason"]?.text ?? ""
        durationSeconds = json["DurationSeconds"]?.integer(in: 1...Int.max) ?? 1
        approvers = json["Approvers"]?.text ?? ""
        approverTeams = json.texts(ifPresent: "ApproverTeams")
        approverPeople = json.texts(ifPresent: "ApproverPeople")
        createdAt = json.time("CreatedAt")
        expiresAt = json.time("ExpiresAt")
        approvedAt = json.time("ApprovedAt")
        approvedBy = json["ApprovedBy"]?.text
        endedAt = json.time("EndedAt")
        endedBy = json["EndedBy"]?.text
        rotation = json["Rotation"]?.text
        rotationNote = json["RotationNote"]?.text
        sessionsMayRemain = json.isTrue("SessionsMayRemain") ? true : nil
    }

    var who: String { email ?? person }
    var access: String { pattern.map { "\(right) \($0)" } ?? right }
    var duration: String { DurationText.text(Int64(durationSeconds)) }

    /// The approvers, at the start of a sentence.
    var approversText: String {
        approverPeople == nil ? "A member of \(approvers)" : approvers.prefix(1).uppercased() + approvers.dropFirst()
    }

    var stateText: String {
        let actor = state == "approved" ? approvedBy : endedBy
        let sessions = sessionsMayRemain == true ? ", open sessions may remain" : ""
        return state + (actor.map { " by \($0)" } ?? "") + (rotation.map { ", rotation \($0)" } ?? "") + sessions
    }
}
