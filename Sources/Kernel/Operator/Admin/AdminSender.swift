internal import CommandLine
package import Crypto

/// Sends an ``AdminRequest`` to a running node, and returns its typed answer.
///
/// The methods throw ``NodeNotRunning``, or `CommandFailure` with the node's error message.
package protocol AdminSender {
    var adminClient: AdminClient { get throws }
}

extension AdminSender {
    package func send<Request: AdminRequest>(_ request: Request) throws where Request.Answer == Void {
        try sendIgnoringAnswer(request)
    }

    package func send<Request: AdminRequest>(_ request: Request) throws -> SecretBytes
    where Request.Answer == SecretBytes {
        try adminClient.body(of: request)
    }

    package func send<Request: AdminRequest>(_ request: Request) throws -> Request.Answer
    where Request.Answer: Codable {
        try sendKeepingJSON(request).answer
    }

    package func sendIgnoringAnswer(_ request: some AdminRequest) throws { _ = try adminClient.body(of: request) }

    /// Also returns the node's own JSON for `--format json`, since a newer node's has members that the answer lacks.
    package func sendKeepingJSON<Request: AdminRequest>(_ request: Request) throws -> (
        answer: Request.Answer, json: SecretBytes
    ) where Request.Answer: Codable {
        let json = try adminClient.body(of: request)
        do {
            return (try JSONText.value(Request.Answer.self, from: json.count == 0 ? .init(utf8: "null") : json), json)
        } catch is DecodingError {
            throw CommandFailure("the running node speaks another version; run the same version of conclave")
        }
    }

    /// - Returns: The status with its nodes sorted by ID, and the node's original JSON.
    package func status() throws -> (status: ClusterStatus, json: SecretBytes) {
        var (status, json) = try sendKeepingJSON(ClusterStatusRequest())
        status.nodes.sort { $0.id < $1.id }
        return (status, json)
    }
}
