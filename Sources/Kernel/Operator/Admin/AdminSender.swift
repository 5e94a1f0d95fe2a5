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

    /// Sends a request that keeps the stored terms which it does not name. A node of 0.13.0 can only replace them all.
    ///
    /// - Parameter replacement: Returns the request for such a node; nil if that could drop a term.
    package func sendUpdate<Update: AdminRequest, Replacement: AdminRequest>(
        _ update: Update, replacement: () throws -> Replacement?
    ) throws -> (answer: Update.Answer, json: SecretBytes)
    where Update.Answer: Codable, Replacement.Answer == Update.Answer {
        do { return try sendKeepingJSON(update) } catch let failure as CommandFailure
            where failure.description == AdminHandler.Response.unknownRequest.error
        {
            guard let replacement = try replacement() else {
                throw CommandFailure(
                    "nothing was changed, because the running node is older, and cannot keep the settings that you leave "
                        + "out; upgrade it, or give every option that you need and add --reset all")
            }
            return try sendKeepingJSON(replacement)
        }
    }

    /// - Returns: The status with its nodes sorted by ID, and the node's original JSON.
    package func status() throws -> (status: ClusterStatus, json: SecretBytes) {
        var (status, json) = try sendKeepingJSON(ClusterStatusRequest())
        status.nodes.sort { $0.id < $1.id }
        return (status, json)
    }
}
