internal import Access
internal import HTTPServer
internal import State
internal import Synchronization

/// Verifies signatures for the failover regions. Only a request that the local verifier has refused gets here.
final class FailoverVerifiers: Sendable {
    /// By region and service, because each verifier caches the signing keys of one scope.
    private let verifiers = Mutex<[[String]: RequestVerifier]>([:])

    /// - Parameter failure: The local verifier's refusal. It stands unless the request is for a failover region.
    func verify(
        _ request: borrowing HTTPRequest, for endpoint: Endpoint, after failure: AuthenticationFailure,
        at now: Timestamp, _ services: Services
    ) throws(Refusal) -> (principal: Principal, region: String) {
        guard failure.isRegionWrong else { throw .unauthenticated(failure) }
        let regions: [FailoverRegion]
        do throws(APIError) { regions = try services.state.store.runQuery { try $0.failoverRegions() } } catch {
            throw .refused(error)
        }
        for region in regions {
            do throws(AuthenticationFailure) {
                return (try signer(of: request, for: endpoint, in: region.name, at: now), region.name)
            } catch {
                guard error.isRegionWrong else { throw .unauthenticated(error) }
            }
        }
        // The answer is the same whether or not this signature is valid. Only the operator learns that it is.
        for region in (try? services.failoverObserver?.partnerRegions()) ?? [] {
            let principal = try? signer(of: request, for: endpoint, in: region, at: now)
            guard let call = FailoverCall(for: region, by: principal, from: request.remoteAddress) else { continue }
            services.failoverObserver?.noteRefused(call, item: nil)
        }
        throw .unauthenticated(failure)
    }

    private func signer(of request: borrowing HTTPRequest, for endpoint: Endpoint, in region: String, at now: Timestamp)
        throws(AuthenticationFailure) -> Principal
    {
        let verifier = verifier(for: endpoint, in: region)
        return try request.withBytes { bytes throws(AuthenticationFailure) in
            try verifier.verify(request.layout, in: bytes, now: now.millisecondsSince1970)
        }
    }

    private func verifier(for endpoint: Endpoint, in region: String) -> RequestVerifier {
        let key = [region, endpoint.service.name]
        return verifiers.withLock { verifiers in
            let verifier = verifiers[key] ?? endpoint.verifier.inRegion(region)
            verifiers[key] = verifier
            return verifier
        }
    }
}

extension AuthenticationFailure {
    fileprivate var isRegionWrong: Bool {
        if case .wrongScope(let faults) = self { faults.isRegionWrong } else { false }
    }
}
