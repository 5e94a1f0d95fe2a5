internal import ClusterIdentity
internal import CommandLine
package import Crypto
internal import Encodings
internal import Node
internal import State
internal import Telemetry

internal import struct Raft.NodeID

/// The response body of ``ClusterRequest/listTokens``.
package struct JoinTokenList: Codable, Sendable {
    struct Token: Codable, Sendable {
        let id: String
        let createdAt: String
        let expiresAt: String
        /// The node that has joined with the token; nil while it is unused.
        let usedBy: UInt64?
    }

    static let idLength = 12

    let tokens: [Token]

    package static func id(of hash: Digest) -> String { String(hash.hex.prefix(idLength)) }
}

extension ClusterHandler {
    func createToken(validSeconds: Int64) async throws -> Response {
        let expiresAt = try AdminHandler.tokenExpiry(validSeconds: validSeconds)
        guard let record = try member.registry()?.cluster else {
            return Response(error: "this node has not caught up with the cluster yet; try again")
        }
        let token = JoinToken.make(caCertificate: try Certificate(pem: record.authorityPEM))
        let outcome = try await member.proposeAndWait(
            .cluster(.createJoinToken(hash: token.secretHash, expiresAt: expiresAt)))
        guard case .done = outcome else {
            return Response(error: "the token cannot be made: \(outcome.failureReason)")
        }
        return Response(token: token.text(), expiresAt: expiresAt)
    }

    /// Lists the tokens that can still admit a node, and those that have admitted one, oldest first.
    func listTokens() async throws -> Response {
        try await member.catchUp()
        let now = WallClock.now
        let tokens = try node.store.joinTokenUses().filter { $0.node != nil || $0.expiresAt > now }
            .sorted { $0.createdAt < $1.createdAt }
            .map {
                JoinTokenList.Token(
                    id: JoinTokenList.id(of: $0.hash),
                    createdAt: UTCTime(millisecondsSince1970: $0.createdAt.millisecondsSince1970).text,
                    expiresAt: UTCTime(millisecondsSince1970: $0.expiresAt.millisecondsSince1970).text,
                    usedBy: $0.node?.raw)
            }
        return Response(json: JoinTokenList(tokens: tokens))
    }

    func revokeToken(id: String) async throws -> Response {
        try await member.catchUp()
        guard let token = try node.store.joinTokenUses().first(where: { JoinTokenList.id(of: $0.hash) == id }) else {
            return Response(error: "there is no token \(id); 'conclave cluster token list' shows them")
        }
        if let user = token.node {
            return Response(
                error: "node \(user) has used this token; if you do not know that node, run: "
                    + node.directory.commandLine("cluster remove --node \(user)"))
        }
        let outcome = try await member.proposeAndWait(.cluster(.revokeJoinToken(hash: token.hash)))
        return outcome == .done ? Response() : Response(error: "the token is not revoked: \(outcome.failureReason)")
    }
}
