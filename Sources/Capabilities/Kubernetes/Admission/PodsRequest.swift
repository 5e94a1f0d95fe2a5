internal import Access
internal import AuditRecords
internal import CommandLine
internal import Node
internal import Operator
internal import State
internal import Telemetry

/// The admin socket requests of `conclave cluster pods`.
enum PodsRequest: AdminRequestEnum {
    /// The response body is a ``TrustedPods``.
    case show
    case trust(PodTrust)
    /// The node verifies the token, which was read from `file`, with keys that it fetches from the issuer. The response
    /// body is a ``TrustedPods``.
    case trustByFetchedKeys(issuer: String, token: String, file: String)
    case distrust

    static var jsonWrapperKey: String? { "pods" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .show: nil
        case .trust(let trust): AuditFields(.write, KubernetesAuditAction.trustPods, ["issuer": trust.issuer])
        case .trustByFetchedKeys(let issuer, _, _):
            AuditFields(.write, KubernetesAuditAction.trustPods, ["issuer": issuer, "keys": "fetched"])
        case .distrust: AuditFields(.write, KubernetesAuditAction.distrustPods)
        }
    }

    func answer(on node: NodeContext, _ keyFetcher: IssuerKeyFetcher) async throws -> AdminHandler.Response {
        switch self {
        case .show:
            try await node.member.catchUp()
            return AdminHandler.Response(json: TrustedPods(try node.store.get(PodTrust.key)))
        case .trust(let trust): return try await Self.store(trust, on: node)
        case .trustByFetchedKeys(_, let text, let file):
            try await node.member.catchUp()
            let token = try PodTrust.parseToken(text, of: file)
            let keys: JSONWebKeySet
            do { keys = try await keyFetcher.keys(for: token) } catch {
                return AdminHandler.Response(error: "\(error)")
            }
            var trust = try PodTrust(matching: token, of: file, verifiedWith: keys)
            trust.keySet = ""
            let response = try await Self.store(trust, on: node)
            return response.error == nil ? AdminHandler.Response(json: TrustedPods(trust)) : response
        case .distrust: return try await Self.store(nil, on: node)
        }
    }

    private static func store(_ trust: PodTrust?, on node: NodeContext) async throws -> AdminHandler.Response {
        guard trust?.isDecodable != false else {
            return AdminHandler.Response(
                error:
                    "issuer, audience and service account of the token may have 2,048 bytes each, and the key set 128 KiB"
            )
        }
        let outcome = try await node.member.proposeAndWait(.pods(.trust(trust)))
        return AdminHandler.Response(error: outcome == .done ? nil : outcome.failureReason)
    }
}

/// Tells operators which pods may join. All members are nil if no pod may.
struct TrustedPods: Codable, Sendable {
    var issuer: String?
    var audience: String?
    var serviceAccount: String?
    /// IDs of the issuer's keys, if the operator supplied the keys.
    var keys: [String]?
    /// True if nodes fetch the issuer's keys; otherwise nil, never false.
    var keysFetched: Bool?

    init(_ trust: PodTrust?) {
        guard let trust else { return }
        issuer = trust.issuer
        audience = trust.audience
        serviceAccount = trust.subject
        keys = try? JSONWebKeySet(trust.keySet).keyIDs
        keysFetched = trust.usesFetchedKeys ? true : nil
    }
}

extension PodTrust {
    /// Verifies the token's signature, then trusts its issuer, audience and service account.
    init(matching token: WebIdentityToken, of file: String, verifiedWith keys: JSONWebKeySet) throws(CommandFailure) {
        let identity: WebIdentity
        do { identity = try token.verify(by: keys, audiences: [token.audience]) } catch {
            throw Self.failure(error, of: file)
        }
        guard identity.pod != nil else { throw Self.failure(.missingClaim("kubernetes.io"), of: file) }
        self.init(issuer: identity.issuer, audience: identity.audience, subject: identity.subject, keySet: keys.json)
    }

    static func parseToken(_ text: String, of file: String) throws(CommandFailure) -> WebIdentityToken {
        do { return try WebIdentityToken(text, now: WallClock.seconds) } catch { throw failure(error, of: file) }
    }

    private static func failure(_ error: WebIdentityFailure, of file: String) -> CommandFailure {
        let reason = error == .unknownKey || error == .invalid ? "none of the given keys has signed it" : error.message
        return CommandFailure("'\(file)' is no token that a pod can join with: \(reason)")
    }
}
