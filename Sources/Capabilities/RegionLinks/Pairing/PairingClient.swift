package import CommandLine
internal import ByteCodec
internal import ClusterIdentity
package import Crypto
package import Encodings
package import NIOCore
internal import PeerLinks
package import Replicas
internal import TLS

/// The client side of the pairing protocol.
package struct PairingClient: Sendable {
    /// Longer than the remote cluster may take to decide on the request.
    private static let responseTimeout = TimeAmount.seconds(40)

    /// The region that the other cluster serves.
    package let region: String
    /// The shared secret that both sides prove they know: `RegionToken.key`.
    package let tokenKey: Digest
    /// The SHA-256 hash of the remote cluster's CA certificate.
    package let caDigest: Digest
    package let localRegion: Region
    package let group: any EventLoopGroup

    package init(region: String, tokenKey: Digest, caDigest: Digest, localRegion: Region, group: any EventLoopGroup) {
        self.region = region
        self.tokenKey = tokenKey
        self.caDigest = caDigest
        self.localRegion = localRegion
        self.group = group
    }

    /// Tries each endpoint until a node accepts the pairing or refuses it definitively. Safe to retry with the same
    /// token.
    ///
    /// - Returns: The remote cluster's description of itself.
    package func pair(_ endpoints: [NodeAddress]) async throws(CommandFailure) -> Region {
        var reason = "no address of a node there was given"
        for endpoint in endpoints {
            let result: Result<Region, RegionRefusal>
            do throws(RegionLinkFailure) { result = try await sendRequest(endpoint) } catch {
                reason = "'\(endpoint)' \(error)"
                continue
            }
            switch result {
            case .success(let remote): return remote
            case .failure(let refusal):
                reason = "'\(endpoint)' refused the request: \(refusal)"
                // A removed or partitioned node may have stale state, so these two refusals are not final.
                guard refusal == .unavailable || refusal == .tokenUnknown else {
                    throw CommandFailure(reason)
                }
            }
        }
        throw CommandFailure(reason)
    }

    private func sendRequest(_ endpoint: NodeAddress) async throws(RegionLinkFailure) -> Result<Region, RegionRefusal> {
        let link = try await RegionLink.open(to: endpoint, frameBytesMax: PairingService.frameBytesMax, on: group) {
            [caDigest] () throws(TLSError) in
            // Accept any node certificate from that CA, but not a certificate of the API listener.
            try TLSContext.joinClient(authorities: [caDigest], applicationProtocol: RegionProtocol.pairing) {
                PeerIdentity(certificate: $0) != nil
            }
            .makeJoinSession()
        }
        let prover = PairingProof(tokenKey: tokenKey)
        let request = PairingRequest(to: region, from: localRegion).encode()
        let proof = prover.requestProof(of: request, to: link.certificate.publicKeySHA256)
        let message = PairingMessage(tokenID: prover.tokenID, proof: proof, payload: request)
        let answer = try await link.send(RegionFrame(kind: .pair, body: message.encode()), within: Self.responseTimeout)
        do throws(DecodingFailure) {
            if answer.kind == .refusal { return .failure(try RegionRefusal(decoding: answer.body)) }
            guard answer.kind == .paired else { throw .unknownValue }
            let response = try PairingMessage(decoding: answer.body, isRequest: false)
            guard response.proof == prover.responseProof(of: response.payload, forRequestProof: proof) else {
                throw .unknownValue
            }
            let remote = try ByteReader.decode(response.payload.span.bytes) { reader throws(DecodingFailure) in
                try reader.regionInfo()
            }
            guard remote.isValid, remote.name == region, remote.caCertificates.map(\.sha256).contains(caDigest) else {
                throw .unknownValue
            }
            return .success(remote)
        } catch { throw .malformed }
    }
}
