internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import NIOCore
internal import Telemetry

extension LoginProfile {
    /// How long before expiry credentials are renewed. Matches AWS's tools.
    private static let renewalLeadSeconds: Int64 = 300
    /// Credentials with less time left would expire in transit.
    private static let remainingSecondsMin: Int64 = 10
    private static let sessionEndedCodes: Set<String?> = [
        "TOKEN_EXPIRED", "USER_CREDENTIALS_CHANGED", "INSUFFICIENT_PERMISSIONS",
    ]

    /// Returns the session's credentials, renewing them if they expire soon. If no node can renew them, they are used
    /// until they expire.
    ///
    /// - Parameter endpoints: The nodes that the command calls. Used for renewal if the profile's own are missing or
    ///   unresponsive, provided that they belong to the cluster that issued the session.
    func credentials(
        calling endpoints: [APIEndpoint], caFile: String?, responseTimeout: TimeAmount
    ) async throws(ClientFailure) -> AccessCredentials {
        let profileDescription = "the profile \(name.asOneLine)"
        guard let cache = currentCache, var token = try await cache.read(advice: signInAdvice) else {
            throw ClientFailure(refusal: "\(profileDescription) is not signed in; \(signInAdvice)")
        }
        if !token.credentials.isValid(at: WallClock.seconds + Self.renewalLeadSeconds) {
            do throws(ClientFailure) {
                if let renewed = try await renew(
                    token, calling: endpoints, caFile: caFile, responseTimeout: responseTimeout)
                {
                    token = renewed
                    // A failed cache write only costs the next process a renewal.
                    try? await cache.update(renewed)
                } else if !token.credentials.isValid(at: WallClock.seconds + Self.remainingSecondsMin) {
                    throw ClientFailure(
                        "the credentials of \(profileDescription) have expired, and conclave renews none at AWS; renew them with the AWS CLI, "
                            + "or give the profile of a cluster")
                }
            } catch {
                if Self.sessionEndedCodes.contains(error.code) {
                    let cause =
                        error.code == "INSUFFICIENT_PERMISSIONS"
                        ? "you may no longer assume its role" : "it has expired or was ended"
                    throw ClientFailure(
                        refusal: "the session of \(profileDescription) cannot be renewed: \(cause); \(signInAdvice)")
                }
                guard error.isRetryable, token.credentials.isValid(at: WallClock.seconds + Self.remainingSecondsMin)
                else { throw error }
            }
        }
        var credentials = token.credentials
        credentials.rejectionMessage =
            "the session of \(profileDescription) has ended, or belongs to another cluster or region; \(signInAdvice)"
        return credentials
    }

    /// The cache of the profile's latest sign-in to the same role. A session's ARN names its region, so a sign-in after
    /// a failover writes another file than the one that a running client started with.
    private var currentCache: LoginCache? {
        guard let first = self["login_session"].flatMap({ ARN($0) }),
            let values = try? SharedConfig.read(configFile).values(in: SharedConfig.section(ofProfile: name)),
            values["endpoint_url"] == self["endpoint_url"], let session = values["login_session"],
            let latest = ARN(session), latest.account == first.account, latest.resource == first.resource
        else { return cache }
        return LoginCache(sessionARN: session, directory: cacheDirectory)
    }

    /// - Returns: Nil if the session or all endpoints belong to AWS. An AWS refresh token is never sent to a cluster,
    ///   and no refresh token is ever sent to AWS.
    private func renew(
        _ token: LoginToken, calling endpoints: [APIEndpoint], caFile: String?, responseTimeout: TimeAmount
    ) async throws(ClientFailure) -> LoginToken? {
        guard !token.isIssuedByAWS else { return nil }
        let ownEndpoints = (try? self.endpoints()) ?? []
        var failure: ClientFailure?
        for endpoint in ownEndpoints + endpoints.filter({ !ownEndpoints.contains($0) }) {
            guard
                let signInClient = try? SignInClient(endpoint, caFile: caFile, responseTimeout: responseTimeout)
            else { continue }
            do throws(ClientFailure) {
                if endpoint != ownEndpoints.first {
                    try await endpoint.tryEachAddress { () async throws(ClientFailure) in
                        try await signInClient.checkIssuer(token)
                    }
                }
            } catch {
                failure = ClientFailure(
                    [failure, error].compactMap { $0?.description }.joined(separator: "; "), isRetryable: true)
                continue
            }
            do throws(ClientFailure) {
                return try await endpoint.tryEachAddress { () async throws(ClientFailure) in
                    try await signInClient.renew(token)
                }
            } catch {
                guard error.isRetryable else { throw error }
                failure = error
            }
        }
        if let failure { throw failure }
        return nil
    }
}
