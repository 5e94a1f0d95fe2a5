package import AWSClient
package import ArgumentParser
package import CommandLine
internal import Crypto
internal import HTTPClient
internal import NIOCore

/// The options of a read-only command that prints text or JSON.
package struct AdminQueryOptions: ParsableArguments {
    @OptionGroup var target: QueryTargetOptions

    @Option(help: "Output: text or json.")
    package var format = OutputFormat.text

    package init() {}

    package var dataDir: String? { target.dataDir }

    package func connect() throws -> QueryTransport { try target.connect() }
}

/// The options that send a command's queries either to the node on this machine or to the API.
package struct QueryTargetOptions: ParsableArguments {
    @Option(
        help:
            "Directory of a node that runs on this machine. (or CONCLAVE_DATA_DIR) Without one, the command calls the API if a profile or an endpoint is set, and else asks the package's node."
    )
    package var dataDir: String?

    @OptionGroup(title: "From another machine (default: the AWS_... variables)") var identity: IdentityOptions

    package init() {}

    /// Selects the transport. A flag overrides an environment variable. Among variables the data directory wins, since
    /// an operator's shell often has both.
    package func connect() throws -> QueryTransport {
        if let flag = identity.firstSetFlag {
            guard dataDir == nil else {
                throw CommandFailure(
                    "--data-dir asks the node on this machine, and \(flag) is for the API; give only one of them")
            }
        } else if dataDir != nil || EnvironmentVariables.text(EnvironmentVariables.name(of: "data-dir")) != nil {
            let node = AdminClient(directory: try DataDirectory(flag: dataDir))
            // A local cluster's variables name one node's directory and the addresses of all nodes.
            let listsNodes = EnvironmentVariables.text(EnvironmentVariables.name(of: "endpoints")) != nil
            guard dataDir == nil, listsNodes, !node.isNodeRunning,
                case let source = try identity.settingsSource(isQuiet: true), source.hasClusterSettings,
                !source.isIndependentOfAWS
            else { return .adminSocket(node) }
            FileHandles.printToStandardError(
                "The node of CONCLAVE_DATA_DIR does not answer; asking the nodes of CONCLAVE_ENDPOINTS.")
        }
        let source = try identity.settingsSource()
        if let refusal = source.fallbackRefusal { throw refusal }
        guard source.hasClusterSettings else {
            let remoteHint = "from another machine give --endpoint-url, or AWS_ENDPOINT_URL"
            guard identity.firstSetFlag == nil, try PackagedNode.asDefault() != nil else {
                throw CommandFailure("no data directory: give --data-dir, or CONCLAVE_DATA_DIR; \(remoteHint)")
            }
            let directory = try DataDirectory(flag: nil)
            if let problem = directory.packageAccessProblem { throw CommandFailure("\(problem); \(remoteHint)") }
            return .adminSocket(AdminClient(directory: directory))
        }
        var client = try APIClient(source, retryPolicy: .query)
        // A query may scan the audit trails of all nodes.
        client.responseTimeout = .seconds(60)
        return .api(client)
    }
}

/// The channel over which a command sends its admin queries: the admin socket or the API.
package enum QueryTransport: Sendable {
    case adminSocket(AdminClient)
    case api(APIClient)

    /// - Throws: ``NodeNotRunning`` or a retryable `ClientFailure` if no node responds; otherwise the node's refusal.
    package func send<Query: AdminQuery>(_ query: Query) async throws -> Query.Answer {
        switch self {
        case .adminSocket(let node):
            return try await query.send(node)
        case .api(let client):
            let json = try await client.query(Query.name, JSONText.bytes(query), allowsStaleRead: !Query.requiresQuorum)
            guard let answer = try? JSONText.value(Query.Answer.self, from: json) else {
                throw CommandFailure("the answer cannot be read; run the same release of conclave as the cluster")
            }
            return answer
        }
    }
}
