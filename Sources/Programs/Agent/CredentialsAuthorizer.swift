internal import AWSClient
internal import Crypto
internal import HTTPClient
internal import JSON
internal import NIOCore
internal import NIOHTTP1
internal import Synchronization
internal import Telemetry

/// The credentials that the agent currently serves. Thread-safe.
final class ServedCredentials: Sendable {
    /// Nil until the first credentials arrive.
    private let latestResult = Mutex<Result<AccessCredentials, ClientFailure>?>(nil)

    /// Nil until the first credentials arrive, once they have expired, and after ``withdraw(because:)``.
    var current: AccessCredentials? {
        guard case .success(let credentials) = latestResult.withLock({ $0 }), credentials.isValid(at: WallClock.seconds)
        else { return nil }
        return credentials
    }

    /// The error with which the cluster rejected the agent, if that is why there are no credentials.
    var refusal: ClientFailure? {
        guard case .failure(let refusal) = latestResult.withLock({ $0 }) else { return nil }
        return refusal
    }

    func replace(with next: AccessCredentials) { latestResult.withLock { $0 = .success(next) } }

    /// Serves nothing until ``replace(with:)``. Used when the agent's identity or role has changed.
    func clear() { latestResult.withLock { $0 = nil } }

    /// Serves nothing until ``replace(with:)``: a cluster that rejects the agent also rejects the sessions that the
    /// agent has started.
    func withdraw(because refusal: ClientFailure) { latestResult.withLock { $0 = .failure(refusal) } }
}

/// Authorizes requests to the credentials endpoint. Thread-safe.
struct CredentialsAuthorizer: Sendable {
    static let path = "/credentials"

    /// The reason that a request gets no credentials. SDKs show both `code` and `message`, and retry on a status of 500
    /// or above.
    struct Refusal: Error {
        static let host = Refusal(
            status: .forbidden, code: "host", message: "the Host header does not name this machine")
        static let token = Refusal(
            status: .unauthorized, code: "token", message: "the Authorization header is not the token")
        static let path = Refusal(status: .notFound, code: "path", message: "there is nothing here")
        static let method = Refusal(status: .methodNotAllowed, code: "method", message: "credentials are read with GET")
        static let unavailable = Refusal(
            status: .serviceUnavailable, code: "unavailable",
            message: "there are no credentials yet, or no more: the agent's log says why")

        static func agentRefused(_ failure: ClientFailure) -> Refusal {
            Refusal(
                status: .forbidden, code: "refused", message: "the agent has no credentials to give out: \(failure)")
        }

        let status: HTTPResponseStatus
        let code: String
        let message: String

        var json: ByteBuffer {
            var json = JSONWriter()
            json.beginObject()
            json.member("code", code)
            json.member("message", message)
            json.endObject()
            return json.finish()
        }
    }

    let token: SecretBytes
    let servedCredentials: ServedCredentials

    /// Checks the host and the token first, so that unauthenticated requests learn nothing else.
    func credentials(for head: HTTPRequestHead) throws(Refusal) -> AccessCredentials {
        let hosts = head.headers["host"]
        guard hosts.count == 1, LoopbackHost.isNamed(by: hosts[0]) else { throw .host }
        let tokens = head.headers["authorization"]
        guard tokens.count == 1 else { throw .token }
        let presentedToken = Array(tokens[0].utf8)
        guard isEqualInConstantTime(presentedToken.span.bytes, token.bytes) else { throw .token }
        guard head.uri == Self.path else { throw .path }
        guard head.method == .GET else { throw .method }
        guard let current = servedCredentials.current else {
            throw servedCredentials.refusal.map(Refusal.agentRefused) ?? .unavailable
        }
        return current
    }
}
