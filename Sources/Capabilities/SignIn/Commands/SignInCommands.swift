internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import JSON
package import Operator

/// `conclave sign-in ...`.
struct SignInCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sign-in",
        abstract: "Let people sign in with their company's account; list and end their sessions.",
        discussion: "Example:\n  conclave sign-in grant --group payments --role payments",
        subcommands: [
            Enable.self, Check.self, Disable.self, Grant.self, Revoke.self, Profile.self, Sessions.self, End.self,
        ])

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable",
            abstract: "Stop sign-in in this region, end all its sessions, and remove the settings.",
            discussion:
                "Trust policies stay as they are, and access keys keep working.\n\nExample:\n  conclave sign-in disable"
        )

        @OptionGroup var node: LocalNodeOptions

        func run() async throws {
            let result = try node.send(DisableSignInRequest())
            printResult(
                result, as: node.format,
                "Sign-in is disabled. Ended \(describeCount(sessions: result.endedSessions)).\n")
        }
    }

    struct End: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "end", abstract: "End a person's sessions in this region, and the sessions derived from them.",
            discussion: """
                The person can sign in again, so disable their account at the provider first. On a node, this ends \
                their sessions in all accounts. From another machine it needs the right conclave:EndSignInSessions, \
                and ends those in your account. If they have no session, it warns, and the exit status is 0. Grants \
                and access keys keep working; for somebody who leaves, use 'conclave access offboard'.

                Example:
                  conclave sign-in end alice@example.org
                """)

        @OptionGroup var options: AdminQueryOptions
        @Argument(help: "Any name that the provider sent for the person: an address, a user name, or the subject.")
        var person: String

        func run() async throws {
            let (result, scopeDescription): (EndSessionsResponse, String)
            let transport = try options.connect()
            switch transport {
            case .adminSocket(let node):
                result = try node.send(EndSessionsByNameRequest(name: person))
                scopeDescription = "in this region"
            case .api(let client):
                result = try await endRemotely(client)
                scopeDescription = "in your account in this region"
            }
            let name = person.asOneLine
            let people = result.people ?? []
            let personDescription =
                people.isEmpty || people == [person] ? name : "\(name) (\(people.joined(separator: ", ").asOneLine))"
            let hint = result.similarNames.map { "Did you mean \($0.joined(separator: " or ").asOneLine)?" }
            printResult(
                result, as: options.format,
                result.endedSessions == 0
                    ? "Nobody called '\(name)' has a session \(scopeDescription). \(hint ?? "'conclave sign-in sessions' lists those who have.")\n"
                    : "Ended \(describeCount(sessions: result.endedSessions)) of \(personDescription), and all derived sessions.\n"
            )
            guard result.endedSessions > 0 else {
                return FileHandles.printToStandardError(
                    "Warning: no session was ended. "
                        + "If the person is signed in under another name, they still have access.")
            }
            // Offboarding refuses a name that the provider has not verified, but takes every session name.
            let commands = (people.isEmpty ? [person] : people).map {
                "conclave access offboard \($0.hasPrefix("-") ? "-- " : "")\($0.asShellWord)"
            }
            FileHandles.printToStandardError(
                "Their grants, and any access keys that they created, keep working. "
                    + "If they are leaving, run: \(commands.joined(separator: ", or "))")
            if case .api = transport {
                FileHandles.printToStandardError(
                    "Sessions in roles of other accounts remain active. To end those too, run this command on a node.")
            }
        }

        private func endRemotely(_ client: APIClient) async throws -> EndSessionsResponse {
            let response = try await client.call(EndSignInSessions.name, of: "Conclave") { $0.member("Person", person) }
            let answer = try client.successBody(of: response, to: EndSignInSessions.name)
            func list(_ name: String) -> [String]? {
                if case .array(let values)? = answer[name] { values.compactMap(\.text) } else { nil }
            }
            guard let count = answer["EndedSessions"]?.integer(in: 0...Int.max) else {
                throw CommandFailure("the answer cannot be read; run the same release of conclave as the cluster")
            }
            return EndSessionsResponse(
                endedSessions: count, otherRegions: list("OtherRegions") ?? [], similarNames: list("SimilarNames"),
                people: list("People"))
        }
    }

    struct Sessions: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "sessions",
            abstract: "List who is signed in to this region.",
            discussion: "Example:\n  conclave sign-in sessions alice@example.org")

        @OptionGroup var options: AdminQueryOptions
        @Argument(help: "Only the sessions of this person, by any name that the provider sent.")
        var person: String?

        func run() async throws {
            let transport = try options.connect()
            var listing = try await transport.send(ListSignInSessions(person: person))
            while let token = listing.nextToken {
                let page = try await transport.send(ListSignInSessions(person: person, nextToken: token))
                listing.sessions += page.sessions
                listing.nextToken = page.nextToken
            }
            listing.sessions.sort { ($0.person, $0.startedAt) < ($1.person, $1.startedAt) }
            if options.format == .json { return FileHandles.print(JSONText.line(listing)) }
            let rows = listing.sessions.map {
                [
                    $0.person, $0.role, $0.client, $0.address ?? "", $0.secondFactor ? "yes" : "no", $0.startedAt,
                    $0.endsAt,
                ]
            }
            FileHandles.print(
                rows.isEmpty
                    ? "No sessions.\n"
                    : TextTable.text(["PERSON", "ROLE", "CLIENT", "FROM", "MFA", "STARTED", "ENDS"], rows))
            if let notice = listing.notice { FileHandles.printToStandardError(notice) }
        }
    }

    static func describeCount(sessions count: Int) -> String { count == 1 ? "1 session" : "\(count) sessions" }

    private static func printResult(
        _ result: EndSessionsResponse, as format: OutputFormat, _ sentence: String
    ) {
        if format == .json { return FileHandles.print(JSONText.line(result)) }
        FileHandles.print(sentence)
        guard !result.otherRegions.isEmpty else { return }
        FileHandles.print(
            "Each region has its own sessions. Repeat this command on a node of: \(result.otherRegions.joined(separator: ", "))\n"
                + OtherRegionAdvice.ifDown + "\n")
    }
}

/// Completes the advice to repeat a person's removal in other regions.
package enum OtherRegionAdvice {
    /// A former primary refuses changes of grants until its rejoin.
    package static let ifDown =
        "If a region is down, do so before clients return to it. After a promotion, rejoin it first."
}

extension QueryTransport {
    /// Ends the sessions of the person with this `sub` claim, and returns their number.
    package func endSessions(ofSubject subject: String) async throws -> Int {
        switch self {
        case .adminSocket(let node): return try node.send(EndSessionsBySubjectRequest(subject: subject)).endedSessions
        case .api(let client):
            let answer = try await client.call(EndSignInSessions.name, of: "Conclave", isIdempotent: true) {
                $0.member("Subject", subject)
            }
            return try answer.successBody()["EndedSessions"]?.integer(in: 0...Int.max) ?? 0
        }
    }
}
