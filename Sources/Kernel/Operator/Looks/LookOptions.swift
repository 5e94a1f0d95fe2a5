package import AWSClient
package import ArgumentParser
package import CommandLine
internal import Crypto

/// The options of a command that only looks: it asks the node on this machine, or the API.
package struct LookOptions: ParsableArguments {
    @Option(help: "Directory of a node that runs on this machine. (or CONCLAVE_DATA_DIR) Without one, the command calls the API.")
    package var dataDir: String?

    @Option(help: "Output: text or json.")
    package var format = OutputFormat.text

    @OptionGroup(title: "From another machine (default: the AWS_... variables)") var identity: IdentityOptions

    package init() {}

    /// A flag wins over a variable. Among variables the data directory wins: an operator's shell often has both.
    package func connect() throws -> Lookout {
        if let flag = identity.givenFlag {
            guard dataDir == nil else {
                throw CommandFailure(description: "--data-dir asks the node on this machine, and \(flag) is for the API; give only one of them")
            }
        } else if dataDir != nil || Variables.text(Variables.name(of: "data-dir")) != nil {
            return .node(AdminClient(directory: try DataDirectory(flag: dataDir)))
        }
        let source = try identity.source()
        guard source.given("endpoint-url") != nil else {
            throw CommandFailure(
                description: "no data directory: give --data-dir, or CONCLAVE_DATA_DIR; from another machine give --endpoint-url, or AWS_ENDPOINT_URL"
            )
        }
        return .api(ReconnectingClient(try ClientSettings(source), answerByteCountMax: Lookout.answerByteCountMax))
    }
}

/// Where a command asks its looks.
package enum Lookout: Sendable {
    case node(AdminClient)
    case api(ReconnectingClient)

    static let answerByteCountMax = 8 << 20

    /// The URL of the API, for commands in advice; nil if the node does not tell.
    package func endpoint() -> String? {
        switch self {
        case .api(let client): return client.endpoint.url
        case .node(let node):
            guard let status = try? node.status().status else { return nil }
            return status.nodes.first { $0.id == status.node }.map { "https://\($0.apiAddress)" }
        }
    }

    /// - Throws: ``NoNodeRuns`` or a `ClientFailure` that may pass if no node answers; else the node's refusal.
    package func ask<Question: Look>(_ question: Question) async throws -> Question.Answer {
        switch self {
        case .node(let node):
            return try await question.ask(node)
        case .api(let client):
            let json = try await client.call(Question.name, JSONText.bytes(question), takesStale: !Question.needsMajority)
            guard let answer = try? JSONText.value(Question.Answer.self, from: json) else {
                throw CommandFailure(description: "the answer cannot be read; run the same release of conclave as the cluster")
            }
            return answer
        }
    }
}
