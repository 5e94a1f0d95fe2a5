internal import Encodings
internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import TLS

/// A client-side error, described in one sentence that contains no secrets.
package struct ClientFailure: Error, CustomStringConvertible {
    /// STS error codes that persist until a key, token or policy is changed.
    private static let permanentErrorCodes: Set<String> = ["AccessDenied", "ExpiredToken", "InvalidClientTokenId"]

    package private(set) var description: String
    /// The service's error code, if it responded.
    package private(set) var code: String?
    /// Whether retrying the same request may succeed.
    package var isRetryable = false
    /// Whether the server has answered with status 429 or 503, which ask the client to wait.
    package private(set) var isThrottling = false
    /// Whether the caller's own credentials were permanently rejected, such as the agent's.
    package private(set) var isCallerRejected = false
    /// The reason that the server's certificate is untrusted, if that caused the failure.
    package var certificateError: String?
    /// Whether the response exceeded the connection's size limit.
    package private(set) var isResponseTooLong = false
    /// Whether the connection failed, other than by a timeout, a size limit or a change in DNS.
    package private(set) var isConnectionLost = false
    /// Whether the client gave up the connection, because the server's name has moved to another address.
    package private(set) var isDNSChange = false
    /// The server error or throttling response that caused the failure, if one did.
    package private(set) var busy: (endpoint: APIEndpoint, response: ClientResponse)?
    /// How many failed attempts this failure stands for.
    package private(set) var attemptCount = 1

    package init(_ description: String, isRetryable: Bool = false) {
        self.description = description
        self.isRetryable = isRetryable
    }

    /// An error response, with the service's code and message.
    package init(status: Int, code: String?, message: String?, from server: String = "the cluster") {
        description = "\(server) refuses: \(code ?? "status \(status)")" + (message.map { ": \($0)" } ?? "")
        self.code = code
        isRetryable = status >= 500 || status == 429
        isThrottling = status == 503 || status == 429
        isCallerRejected = !isRetryable && code.map(Self.permanentErrorCodes.contains) ?? false
    }

    /// A session that is unusable until the user signs in again.
    package init(refusal: String) {
        description = refusal
        isCallerRejected = true
    }

    /// A response saying that the server is temporarily unavailable.
    package init(unavailable endpoint: APIEndpoint, refusal: String) {
        self.init("\(endpoint.url) is unavailable: \(refusal)", isRetryable: true)
    }

    /// A server error or a throttling response.
    package init(busy endpoint: APIEndpoint, _ response: ClientResponse, refusal: String) {
        self.init(unavailable: endpoint, refusal: refusal)
        busy = (endpoint, response)
    }

    /// The retryable failures of several nodes. A status 500 outranks other responses, as in ``following(_:)``.
    package init(all failures: [ClientFailure]) {
        self.init(failures.map(\.description).joined(separator: "; "), isRetryable: true)
        let responses = failures.compactMap(\.busy)
        busy = responses.first { $0.response.status == 500 } ?? responses.last
        attemptCount = failures.reduce(0) { $0 + $1.attemptCount }
        if failures.allSatisfy({ $0.certificateError != nil }) { certificateError = failures.first?.certificateError }
    }

    /// A connection that could not be established or was lost.
    package init(_ error: any Error, at endpoint: APIEndpoint, advice: String = ClientTLS.clusterAdvice) {
        description = "no answer from \(endpoint.url): \(Self.reason(error, advice: advice))"
        isRetryable = true
        certificateError = Self.certificateError(in: error)
        isResponseTooLong = error as? NIOHTTPObjectAggregatorError == .frameTooLong
        let causes = (error as? NIOConnectionError)?.connectionErrors.map(\.error) ?? [error]
        isDNSChange = causes.contains { $0 is DNSChangeError }
        isConnectionLost = !isResponseTooLong && !(error is ResponseTimeoutError) && !isDNSChange
    }

    /// A connection through a proxy that could not be established.
    ///
    /// - Parameter proxy: Nil if `HTTPS_PROXY` is malformed.
    init(_ error: any Error, at endpoint: APIEndpoint, throughProxyAt proxy: NodeAddress?, advice: String) {
        let proxyName = proxy.map { "the proxy \($0)" } ?? "the proxy"
        description =
            "no answer from \(endpoint.url) through \(proxyName) (\(Self.reason(error, advice: advice))); "
            + "to connect directly, add \(endpoint.address.host) to NO_PROXY"
        isRetryable = true
        certificateError = Self.certificateError(in: error)
    }

    /// Returns the failure to report for this attempt and the earlier ones at the same request. A status 500 outranks
    /// a later outage, since it says that a write may have taken effect.
    package func following(_ earlier: ClientFailure?) -> ClientFailure {
        guard let earlier else { return self }
        var failure = isRetryable && earlier.busy?.response.status == 500 ? earlier : self
        failure.attemptCount = earlier.attemptCount + attemptCount
        return failure
    }

    /// Returns the same failure, with `context` prepended to its description.
    package func withContext(_ context: String) -> ClientFailure {
        var failure = self
        failure.description = "\(context): \(description)"
        return failure
    }

    /// Returns the same failure, with `advice` appended to its description.
    package func withAdvice(_ advice: String) -> ClientFailure {
        var failure = self
        failure.description = "\(description.dropLast(description.hasSuffix(".") ? 1 : 0)); \(advice)"
        return failure
    }

    package static func certificateError(in error: any Error) -> String? {
        if let error = error as? TLSError, case .peerCertificateRejected = error.code { error.reason } else { nil }
    }

    /// - Parameter advice: Shown if the certificate was issued by an unknown CA.
    package static func reason(_ error: any Error, advice: String) -> String {
        switch error {
        case let error as TLSError: return tlsReason(error, advice: advice)
        case let error as NIOConnectionError:
            if let first = error.connectionErrors.first { return reason(first.error, advice: advice) }
            return "no address of this name can be found"
        case let error as NIOHTTPObjectAggregatorError where error == .frameTooLong: return "its answer is too long"
        case ChannelError.connectTimeout: return "it did not accept the connection in time"
        case ChannelError.eof: return "it closed the connection"
        // NIO's own description would name the system calls that it made.
        case let error as IOError: return String(cString: strerror(error.errnoCode))
        default: return "\(error)"
        }
    }

    private static func tlsReason(_ error: TLSError, advice: String) -> String {
        let detail = error.reason.isEmpty ? "" : " (\(error.reason))"
        switch error.code {
        case .peerCertificateRejected(let result):
            // OpenSSL's X509_V_ERR_ codes: 9 and 10 are "not yet valid" and "expired"; 62 and 64 are host name and IP
            // address mismatches.
            let remedy: String =
                switch result {
                case 9, 10: "check its dates, and the clock of this machine"
                case 62, 64: "call the server by a name that is in its certificate"
                default: ClientTLS.advice(advice, forIssuer: error.rejectedIssuer)
                }
            return "its certificate is not trusted\(detail); \(remedy)"
        case .closedInHandshake:
            return "it closed the connection during the TLS handshake, as a load balancer does when no server behind "
                + "it is up; check the address, and that the server runs"
        case .handshakeTimedOut:
            return "it did not finish the TLS handshake in time; check that the server is neither frozen nor overloaded"
        case .handshakeFailed, .noApplicationProtocol:
            return "the TLS handshake failed\(detail); check the port, and the server's TLS settings"
        case .protocolViolation:
            return "the TLS connection ended with an error\(detail); see the server's log"
        case .truncated: return "it closed the connection"
        case .configuration: return "TLS cannot be set up\(detail); check this client's certificates and keys"
        }
    }
}
