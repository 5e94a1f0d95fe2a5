internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import JSON
package import Operator

/// `conclave sign-in ...`.
package enum SignInCommands {
    /// All but ``EndSessionsCommand``, which needs a ``PersonLookup``.
    package static var subcommands: [any ParsableCommand.Type] {
        [Enable.self, Check.self, Disable.self, Grant.self, Revoke.self, Profile.self, Sessions.self]
    }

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
            try result.report("Sign-in is disabled. Ended \(result.endedSessions.counted("session")).")
                .print(as: node.format)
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
}

extension EndSessionsResponse {
    /// - Parameter regions: The regions that were asked to end the sessions too.
    func report(_ sentences: String, regions: RegionConfirmation = .init(), failure: CommandFailure? = nil)
        -> CommandReport
    {
        var text = sentences + "\n" + regions.text
        let askedRegions = regions.confirmed + regions.unconfirmed.compactMap(\.region)
        let rest = otherRegions.filter { !askedRegions.contains($0) }
        if !rest.isEmpty {
            text += "Each region has its own sessions. Repeat this command on a node of: \(rest.listed())\n"
        }
        if rest.isEmpty, !regions.unconfirmed.isEmpty {
            text += "Repeat this command until every region has confirmed.\n"
        }
        if !rest.isEmpty || !regions.unconfirmed.isEmpty { text += OtherRegionAdvice.ifDown + "\n" }
        let failures = [failure, regions.failure].compactMap { $0?.description }
        return CommandReport(
            regions.adding(to: self), verbatim: ColouredText(text),
            failure: failures.isEmpty ? nil : CommandFailure(failures.joined(separator: "\nAlso, ")))
    }
}

/// Completes the advice to repeat a person's removal in other regions.
package enum OtherRegionAdvice {
    /// A former primary refuses changes of grants until its rejoin.
    package static let ifDown =
        "If a region is down, do so before clients return to it. After a promotion, rejoin it first."
}

extension QueryTransport {
    /// Ends the sessions of the person with this `sub` claim, also in the regions that share the accounts and answer.
    /// Returns their number.
    package func endSessions(ofSubject subject: String) async throws -> Int {
        switch self {
        case .adminSocket(let node):
            let local = try node.send(EndSessionsBySubjectRequest(subject: subject))
            let request = EndSessionsInRegionsRequest(subject: subject, name: nil)
            return local.endedSessions + node.confirmation(of: request, in: local.otherRegions).endedSessions
        case .api(let client):
            let answer = try await client.call(EndSignInSessions.name, of: "Conclave", isIdempotent: true) {
                $0.member("Subject", subject)
            }
            let body = try answer.successBody()
            return (body["EndedSessions"]?.integer(in: 0...Int.max) ?? 0)
                + (RegionConfirmation(body)?.endedSessions ?? 0)
        }
    }
}
