internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import OpenSSL

/// Why the agent did not get what it asked for, in one sentence without any secret.
struct AgentFailure: Error, CustomStringConvertible {
    /// The errors of STS that last until somebody changes a key, a token or a policy.
    private static let lastingRefusals: Set<String> = ["AccessDenied", "ExpiredToken", "InvalidClientTokenId"]

    let description: String
    /// Whether the same may succeed in a moment.
    var mayPass = false
    /// Whether the cluster has answered, and lets the agent itself in no more.
    private(set) var refusesAgent = false
    /// Why the server's certificate is not trusted, if that is the failure.
    private(set) var distrust: String?

    init(_ description: String, mayPass: Bool = false) {
        self.description = description
        self.mayPass = mayPass
    }

    /// An answer that is an error: the code and the words of the service.
    init(status: Int, code: String?, message: String?) {
        description = "the cluster refuses: \(code ?? "status \(status)")" + (message.map { ": \($0)" } ?? "")
        mayPass = status >= 500 || status == 429
        refusesAgent = !mayPass && code.map(Self.lastingRefusals.contains) ?? false
    }

    /// A connection that was not made, or that broke.
    init(_ error: any Error, at endpoint: APIEndpoint) {
        description = "no answer from \(endpoint.url): \(Self.reason(error))"
        mayPass = true
        if let error = error as? TLSError, case .peerCertificateRejected = error.code { distrust = error.reason }
    }

    private static func reason(_ error: any Error) -> String {
        switch error {
        case let error as TLSError:
            guard case .peerCertificateRejected = error.code else { return error.description }
            return "its certificate is not trusted (\(error.reason)); is the CA bundle that of this server? A Conclave node has it in tls/ca.pem"
        case let error as NIOConnectionError:
            let cause: (any Error)? = error.connectionErrors.first?.error ?? error.dnsAError ?? error.dnsAAAAError
            return cause.map(reason) ?? "no address of this name can be found"
        // NIO's own words name the calls that it made.
        case let error as IOError: return String(cString: strerror(error.errnoCode))
        default: return "\(error)"
        }
    }
}
