internal import ByteCodec
internal import ClusterIdentity
internal import Crypto
internal import Logging
internal import NIOCore
internal import PeerLinks
internal import Raft
internal import Replicas
internal import State

/// The server side of the pairing protocol: pairs with a caller that proves it knows a token. Thread-safe.
struct PairingService: Sendable {
    /// Maximum size of a request or response, in bytes.
    static let frameBytesMax = 1 << 16

    let localCluster: LocalClusterContext
    let throttle: JoinThrottle

    /// - Parameters:
    ///   - listenerKey: SHA-256 of the public key in the certificate that this node showed on the connection.
    ///   - source: The caller's address, without its port.
    func answer(_ frame: RegionFrame, listenerKey: Digest, source: String) async -> RegionFrame {
        do throws(RegionRefusal) {
            guard frame.kind == .pair else { throw .malformed }
            guard throttle.admits(source, now: .now()) else { throw .tooManyAttempts }
            return try await pair(frame.body, listenerKey)
        } catch {
            localCluster.logger.warning(
                "a region was not paired", metadata: ["source": "\(source)", "reason": "\(error)"])
            if error == .tokenUnknown { throttle.noteFailure(source, now: .now()) }
            return error.frame
        }
    }

    private func pair(_ body: ByteBuffer, _ listenerKey: Digest) async throws(RegionRefusal) -> RegionFrame {
        let message: PairingMessage
        let request: PairingRequest
        do throws(DecodingFailure) {
            message = try PairingMessage(decoding: body, isRequest: true)
            request = try PairingRequest(decoding: message.payload)
        } catch { throw .malformed }
        let prover = PairingProof(tokenKey: try await findTokenKey(withID: message.tokenID))
        guard prover.requestProof(of: message.payload, to: listenerKey) == message.proof else { throw .tokenUnknown }
        guard let localRegion = try? localCluster.regionInfo() else { throw .unavailable }
        let caller = request.callerRegion
        guard caller.isValid else { throw .malformed }
        guard request.region == localRegion.name else { throw .wrongRegion }
        guard caller.name != localRegion.name, caller.clusterID != localRegion.clusterID else { throw .sameRegion }
        let outcome: Outcome
        do { outcome = try await localCluster.proposeAndWait(.pair(caller, token: prover.tokenKey)) } catch {
            throw RegionRefusal(error)
        }
        if let refusal = RegionRefusal(outcome) { throw refusal }
        localCluster.logger.notice(
            "paired with a region", metadata: ["region": "\(caller.name)", "cluster": "\(caller.clusterID)"])
        var payload: [UInt8] = []
        payload.write(regionInfo: localRegion)
        let answer = PairingMessage(
            proof: prover.responseProof(of: payload, forRequestProof: message.proof), payload: payload)
        return RegionFrame(kind: .paired, body: answer.encode())
    }

    private func findTokenKey(withID tokenID: Digest?) async throws(RegionRefusal) -> Digest {
        do {
            for isFirstAttempt in [true, false] {
                if let token = try localCluster.store.replicas.regionTokenKeys().first(where: {
                    PairingProof(tokenKey: $0).tokenID == tokenID
                }) {
                    return token
                }
                // The token may have just been created through another node.
                if isFirstAttempt { try await localCluster.handle.catchUp() }
            }
        } catch { throw .unavailable }
        throw .tokenUnknown
    }
}

extension Region {
    /// Whether this is a well-formed description of a cluster: valid cluster ID, region name and CA bundle.
    var isValid: Bool {
        PeerIdentity(cluster: clusterID, node: NodeID(1)) != nil && Self.isValidName(name) && !caCertificates.isEmpty
    }
}
