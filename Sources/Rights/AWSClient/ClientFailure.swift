internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import TLS

/// Why a client did not get what it asked for, in one sentence without any secret.
package struct ClientFailure: Error, CustomStringConvertible {
    /// The errors of STS that last until somebody changes a key, a token or a policy.
    private static let lastingRefusals: Set<String> = ["AccessDenied", "ExpiredToken", "InvalidClientTokenId"]

    package private(set) var description: String
    /// The service's name for the error, if it has answered.
    package private(set) var code: String?
    /// Whether the same may succeed in a moment.
    package var mayPass = false
    /// Whether the cluster has answered, and lets the agent itself in no more.
    package private(set) var refusesAgent = false
    /// Why the server's certificate is not trusted, if that is the failure.
    package var distrust: String?
    /// Whether the answer was longer than the connection takes.
    package private(set) var isTooLong = false

    package init(_ description: String, mayPass: Bool = false) {
        self.description = description
        self.mayPass = mayPass
    }

    /// An answer that is an error: the code and the words of the service.
    package init(status: Int, code: String?, message: String?, from server: String = "the cluster") {
        description = "\(server) refuses: \(code ?? "status \(status)")" + (message.map { ": \($0)" } ?? "")
        self.code = code
        mayPass = status >= 500 || status == 429
        refusesAgent = !mayPass && code.map(Self.lastingRefusals.contains) ?? false
    }

    /// A session that is over until the person signs in again.
    init(refusal: String) {
        description = refusal
        refusesAgent = true
    }

    /// An answer that says that the server cannot serve now.
    package init(busy endpoint: APIEndpoint, refusal: String) { self.init("\(endpoint.url) does not do its work: \(refusal)", mayPass: true) }

    /// A connection that was not made, or that broke.
    init(_ error: any Error, at endpoint: APIEndpoint, advice: String = ClientTLS.clusterAdvice) {
        description = "no answer from \(endpoint.url): \(Self.reason(error, advice: advice))"
        mayPass = true
        distrust = Self.distrust(in: error)
        isTooLong = error as? NIOHTTPObjectAggregatorError == .frameTooLong
    }

    /// The same failure, after a clause that says what failed.
    package func about(_ subject: String) -> ClientFailure {
        var failure = self
        failure.description = "\(subject): \(description)"
        return failure
    }

    package static func distrust(in error: any Error) -> String? {
        if let error = error as? TLSError, case .peerCertificateRejected = error.code { error.reason } else { nil }
    }

    /// - Parameter advice: For a certificate of an unknown authority.
    package static func reason(_ error: any Error, advice: String) -> String {
        switch error {
        case let error as TLSError:
            guard case .peerCertificateRejected(let result) = error.code else { return error.description }
            // OpenSSL's X509_V_ERR_ numbers: not yet valid and expired; another name and another address.
            let remedy: String =
                switch result {
                case 9, 10: "check its dates, and the clock of this machine"
                case 62, 64: "call the server by a name that is in its certificate"
                default: advice
                }
            return "its certificate is not trusted (\(error.reason)); \(remedy)"
        case let error as NIOConnectionError:
            if let first = error.connectionErrors.first { return reason(first.error, advice: advice) }
            return "no address of this name can be found"
        case let error as NIOHTTPObjectAggregatorError where error == .frameTooLong: return "its answer is too long"
        case ChannelError.connectTimeout: return "it did not accept the connection in time"
        case ChannelError.eof: return "it closed the connection"
        // NIO's own words name the calls that it made.
        case let error as IOError: return String(cString: strerror(error.errnoCode))
        default: return "\(error)"
        }
    }
}
