internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Operator

/// `conclave sign-in ...`.
struct SignInCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sign-in", abstract: "Let people sign in with their company's account; list and end their sessions.",
        discussion: "Example:\n  conclave sign-in grant --group payments --role payments",
        subcommands: [Enable.self, Check.self, Disable.self, Grant.self, Revoke.self, Profile.self, Sessions.self, End.self])

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable", abstract: "Stop sign-in in this region, end all its sessions, and remove the settings.",
            discussion: "Trust policies stay as they are, and access keys keep working.\n\nExample:\n  conclave sign-in disable")

        @OptionGroup var node: RunningNode

        func run() async throws {
            try show(try node.ask(SignInRequest.disable), node) { "Sign-in is disabled. Ended \(counted(sessions: $0.endedSessions)).\n" }
        }
    }

    struct End: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "end", abstract: "End a person's sessions in this region, and the sessions derived from them.",
            discussion: """
                The person can sign in again, so disable their account at the provider first. The exit status is 0 also if they have no session.

                Example:
                  conclave sign-in end alice@example.org
                """)

        @OptionGroup var node: RunningNode
        @Argument(help: "The person's name, verified address or subject, as 'conclave sign-in sessions' shows it.")
        var person: String

        func run() async throws {
            try show(try node.ask(SignInRequest.end(person: person)), node) { ended in
                let hint = ended.similarNames.map { "Did you mean \($0.joined(separator: " or ").asOneLine)?" }
                let advice = hint ?? "'conclave sign-in sessions' lists those who have."
                return ended.endedSessions == 0
                    ? "Nobody called '\(person.asOneLine)' has a session in this region. \(advice)\n"
                    : "Ended \(counted(sessions: ended.endedSessions)) of \(person.asOneLine), and all derived sessions.\n"
            }
        }
    }

    struct Sessions: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "sessions",
            abstract: "List who is signed in to this region.", discussion: "Example:\n  conclave sign-in sessions alice@example.org")

        @OptionGroup var options: LookOptions
        @Argument(help: "Only the sessions of this person: a name, a verified address or a subject.")
        var person: String?

        func run() async throws {
            let lookout = try options.connect()
            var all = try await lookout.ask(ListSignInSessions(person: person))
            while let token = all.nextToken {
                let page = try await lookout.ask(ListSignInSessions(person: person, nextToken: token))
                all.sessions += page.sessions
                all.nextToken = page.nextToken
            }
            all.sessions.sort { ($0.person, $0.startedAt) < ($1.person, $1.startedAt) }
            if options.format == .json { return FileHandles.print(JSONText.line(all)) }
            let rows = all.sessions.map {
                [$0.person, $0.role, $0.client, $0.address ?? "", $0.secondFactor ? "yes" : "no", $0.startedAt, $0.endsAt]
            }
            FileHandles.print(
                rows.isEmpty ? "No sessions.\n" : TextTable.text(["PERSON", "ROLE", "CLIENT", "FROM", "MFA", "STARTED", "ENDS"], rows))
            if let notice = all.notice { FileHandles.say(notice) }
        }
    }

    static func counted(sessions count: Int) -> String { count == 1 ? "1 session" : "\(count) sessions" }

    private static func show(_ json: SecretBytes, _ node: RunningNode, _ sentence: (SignInRequest.Ended) -> String) throws {
        if node.format == .json { return FileHandles.print(json) }
        let ended = try JSONText.value(SignInRequest.Ended.self, from: json)
        FileHandles.print(sentence(ended))
        guard !ended.otherRegions.isEmpty else { return }
        FileHandles.print("Each region has its own sessions. Repeat this command on a node of: \(ended.otherRegions.joined(separator: ", "))\n")
    }
}
