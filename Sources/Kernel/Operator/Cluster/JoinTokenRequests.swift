package import AuditRecords
internal import ClusterIdentity
internal import CommandLine
package import Crypto
internal import Encodings
internal import Node
internal import State
internal import Telemetry

internal import struct Raft.NodeID

/// The answer to ``ListJoinTokensRequest``.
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

package struct CreateJoinTokenRequest: AdminRequest {
    let validSeconds: Int64

    package static let path = ["createToken"]
    package static let impact = AdminImpact.harmless
    package var auditFields: AuditFields? {
        AuditFields(.write, KernelAuditAction.createJoinToken, ["validSeconds": "\(validSeconds)"])
    }

    package init(validSeconds: Int64) { self.validSeconds = validSeconds }

    package func answer(on node: NodeContext) async throws -> SecretBytes {
        let expiresAt = try AdminHandler.tokenExpiry(validSeconds: validSeconds)
        guard let record = try node.member.registry()?.cluster else {
            throw CommandFailure("this node has not caught up with the cluster yet; try again")
        }
        let token = JoinToken.make(caCertificate: try Certificate(pem: record.authorityPEM))
        let outcome = try await node.member.proposeAndWait(
            .cluster(.createJoinToken(hash: token.secretHash, expiresAt: expiresAt)))
        guard case .done = outcome else {
            throw CommandFailure("the token cannot be made: \(outcome.failureReason)")
        }
        return SecretBytes(token: token.text(), expiresAt: expiresAt)
    }
}

/// Lists the tokens that can still admit a node, and those that have admitted one, oldest first.
struct ListJoinTokensRequest: AdminRequest {
    static let path = ["listTokens"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> JoinTokenList {
        try await node.member.catchUp()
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
        return JoinTokenList(tokens: tokens)
    }
}

struct RevokeJoinTokenRequest: AdminRequest {
    let id: String

    static let path = ["revokeToken"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, KernelAuditAction.revokeJoinToken, ["id": id]) }

    func answer(on node: NodeContext) async throws {
        try await node.member.catchUp()
        guard let token = try node.store.joinTokenUses().first(where: { JoinTokenList.id(of: $0.hash) == id }) else {
            throw CommandFailure("there is no token \(id); 'conclave cluster token list' shows them")
        }
        if let user = token.node {
            throw CommandFailure(
                "node \(user) has used this token; if you do not know that node, run: "
                    + node.directory.commandLine("cluster remove --node \(user)"))
        }
        let outcome = try await node.member.proposeAndWait(.cluster(.revokeJoinToken(hash: token.hash)))
        guard outcome == .done else { throw CommandFailure("the token is not revoked: \(outcome.failureReason)") }
    }
}
