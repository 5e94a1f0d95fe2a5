internal import Access
internal import AuditRecords
internal import ByteCodec
internal import CommandLine
internal import Node
internal import Operator
internal import State
internal import Telemetry

struct ShowTrustedPodsRequest: AdminRequest {
    static let path = ["pods", "_0", "show"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> TrustedPods {
        try await node.member.catchUp()
        return TrustedPods(try node.store.get(PodTrust.key))
    }
}

struct TrustPodsRequest: AdminRequest {
    let trust: PodTrust

    enum CodingKeys: String, CodingKey { case trust = "_0" }

    static let path = ["pods", "_0", "trust"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, KubernetesAuditAction.trustPods, ["issuer": trust.issuer]) }

    func answer(on node: NodeContext) async throws { try await node.setPodTrust(trust) }
}

/// Trusts the pods that have a token like this one, which the node verifies with keys that it fetches from the issuer.
struct TrustPodsByFetchedKeysRequest: AdminRequest {
    let issuer: String
    let token: String
    /// The file that the token was read from, for error messages.
    let file: String

    static let path = ["pods", "_0", "trustByFetchedKeys"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(.write, KubernetesAuditAction.trustPods, ["issuer": issuer, "keys": "fetched"])
    }

    func answer(on node: NodeContext) async throws -> TrustedPods {
        try await node.trustPods(like: token, of: file, keepsKeys: false)
    }
}

/// Like ``TrustPodsByFetchedKeysRequest``, but keeps a key set that is stored for the same issuer.
struct UpdatePodTrustRequest: AdminRequest {
    let issuer: String
    let token: String
    let file: String
    let keepsKeys: Bool

    static let path = ["pods", "_0", "update"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, KubernetesAuditAction.trustPods, ["issuer": issuer]) }

    func answer(on node: NodeContext) async throws -> TrustedPods {
        let pods = try await node.trustPods(like: token, of: file, keepsKeys: keepsKeys)
        if pods.keysFetched == true { AuditRecordBuilder.current?.add { $0.add(details: ["keys": "fetched"]) } }
        return pods
    }
}

struct DistrustPodsRequest: AdminRequest {
    static let path = ["pods", "_0", "distrust"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, KubernetesAuditAction.distrustPods) }

    func answer(on node: NodeContext) async throws { try await node.setPodTrust(nil) }
}

extension NodeContext {
    fileprivate func trustPods(like text: String, of file: String, keepsKeys: Bool) async throws -> TrustedPods {
        let keyFetcher = try capability(KubernetesCapability.self).keyFetcher
        let token = try PodTrust.parseToken(text, of: file)
        return try await member.stateHandle.merging {
            let stored = try store.get(PodTrust.key)
            var trust: PodTrust
            if keepsKeys, let stored, !stored.usesFetchedKeys, stored.issuer == token.issuer {
                let keys = try JSONWebKeySet(stored.keySet)
                do { trust = try PodTrust(matching: token, of: file, verifiedWith: keys) } catch {
                    throw CommandFailure(
                        "\(error); give the issuer's current key set, or --reset keys to have it fetched")
                }
            } else {
                let keys: JSONWebKeySet
                do { keys = try await keyFetcher.keys(for: token) } catch { throw CommandFailure("\(error)") }
                trust = try PodTrust(matching: token, of: file, verifiedWith: keys)
                trust.keySet = ""
            }
            try await replacePodTrust(stored, with: trust)
            return TrustedPods(trust)
        }
    }

    fileprivate func setPodTrust(_ trust: PodTrust?) async throws {
        try await member.stateHandle.merging { try await replacePodTrust(try store.get(PodTrust.key), with: trust) }
    }

    private func replacePodTrust(_ stored: PodTrust?, with trust: PodTrust?) async throws {
        guard trust?.isDecodable != false else {
            throw CommandFailure(
                "issuer, audience and service account of the token may have 2,048 bytes each, and the key set 128 KiB")
        }
        let outcome = try await member.stateHandle.proposeAndWait(.pods(.trust(trust)), mergedWith: stored?.encoded)
        guard outcome == .done else { throw CommandFailure(outcome.failureReason) }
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
