internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import JSON
package import Operator

/// Tells a person who has no session from a mistyped name. That takes the audit trail, which sign-in cannot read.
package protocol PersonLookup: Sendable {
    /// - Throws: Unless the cluster knows this person.
    static func requireKnown(_ name: String, asking transport: QueryTransport) async throws
}

/// `conclave sign-in end`.
package struct EndSessionsCommand<People: PersonLookup>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "end", abstract: "End a person's sessions, and the sessions derived from them.",
            discussion: """
                The person can sign in again, so disable their account at the provider first. On a node, this ends \
                their sessions in all accounts. From another machine it needs the right conclave:EndSignInSessions, \
                and ends those in your account. Grants and access keys keep working; for somebody who leaves, use \
                'conclave access offboard'.

                The regions that share the account end the sessions too. If one has not confirmed that, the command \
                names it, and the exit status is 1.

                If they have no session, the exit status is 0 only if this region knows them from a grant, a request \
                or a recorded sign-in. From another machine, that check needs the right conclave:DescribePerson.

                Example:
                  conclave sign-in end alice@example.org
                """)
    }

    @OptionGroup var options: AdminQueryOptions
    @Argument(help: "Any name that the provider sent for the person: an address, a user name, or the subject.")
    var person: String

    package init() {}

    package func run() async throws {
        let (result, regions, scope): (EndSessionsResponse, RegionConfirmation, String)
        let transport = try options.connect()
        switch transport {
        case .adminSocket(let node):
            result = try node.send(EndSessionsByNameRequest(name: person))
            regions = node.confirmation(
                of: EndSessionsInRegionsRequest(subject: nil, name: person), in: result.otherRegions)
            scope = "in this region"
        case .api(let client):
            (result, regions) = try await endRemotely(client)
            scope = "in your account in this region"
        }
        let name = person.asOneLine
        let endedCount = result.endedSessions + regions.endedSessions
        guard endedCount > 0 else {
            let failure = regions.isRepeat ? nil : await unknownPersonFailure(asking: transport)
            let hint =
                result.similarNames.map { "Did you mean \($0.joined(separator: " or ").asOneLine)?" }
                ?? "'conclave sign-in sessions' lists those who have."
            return try result.report(
                "Nobody called '\(name)' has a session \(scope). \(hint)", regions: regions, failure: failure
            )
            .print(as: options.format)
        }
        let people = result.people ?? []
        let description =
            people.isEmpty || people == [person] ? name : "\(name) (\(people.joined(separator: ", ").asOneLine))"
        try result.report(
            "Ended \(endedCount.counted("session")) of \(description), and all derived sessions.", regions: regions
        )
        .print(as: options.format)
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

    /// A lookup that fails or is denied does not show that the name is right.
    private func unknownPersonFailure(asking transport: QueryTransport) async -> CommandFailure? {
        do { try await People.requireKnown(person, asking: transport) } catch {
            return CommandFailure(
                "no session was ended, so a person who is signed in under another name still has access. "
                    + "The name could not be confirmed: \(error)")
        }
        return nil
    }

    private func endRemotely(_ client: APIClient) async throws -> (EndSessionsResponse, RegionConfirmation) {
        let response = try await client.call(EndSignInSessions.name, of: "Conclave") { $0.member("Person", person) }
        let answer = try client.successBody(of: response, to: EndSignInSessions.name)
        func list(_ name: String) -> [String]? {
            if case .array(let values)? = answer[name] { values.compactMap(\.text) } else { nil }
        }
        guard let count = answer["EndedSessions"]?.integer(in: 0...Int.max) else {
            throw CommandFailure("the answer cannot be read; run the same release of conclave as the cluster")
        }
        let result = EndSessionsResponse(
            endedSessions: count, otherRegions: list("OtherRegions") ?? [], similarNames: list("SimilarNames"),
            people: list("People"))
        return (
            result,
            RegionConfirmation(answer) ?? RegionConfirmation(olderNodeWith: result.otherRegions, isAboutSessions: true)
        )
    }
}
