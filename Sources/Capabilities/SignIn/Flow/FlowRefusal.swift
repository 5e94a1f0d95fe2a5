internal import Providers

/// The reason that a sign-in step failed.
struct FlowRefusal: Error, Equatable {
    /// The raw values appear in the metric and in the audit trail.
    enum Reason: String, CaseIterable {
        case disabled
        case invalidRequest = "invalid_request"
        case wrongState = "wrong_state"
        case tooManyAttempts = "too_many_attempts"
        case providerRefused = "provider_refused"
        case providerFailed = "provider_failed"
        case invalidIDToken = "invalid_id_token"
        case notAuthorized = "not_admitted"
        case expiredCode = "expired_code"
        case wrongVerifier = "wrong_verifier"
        case invalidProof = "invalid_proof"
        case wrongKey = "wrong_key"
        case ended
        case unavailable
    }

    let reason: Reason
    /// The message for the user: what went wrong and what to do.
    let message: String
    /// Detail for the node's log, set when an operator has to act. Like the message, it never contains a code or a
    /// token.
    let cause: String?
    /// True if a forged code could have caused this failure, even though the reason blames the provider.
    var mayBeCallersFault = false

    init(_ reason: Reason, _ message: String, cause: String? = nil) {
        self.reason = reason
        self.message = message
        self.cause = cause
    }

    init(_ error: any Error) {
        switch error {
        case let refusal as FlowRefusal: self = refusal
        case let failure as SignInFailure: self.init(failure: failure)
        case let failure as ProviderFailure:
            switch failure.kind {
            case .busy: self = .tooManyAttempts
            case .unavailable: self.init(failure: .unavailable)
            case .unreachable: self = .providerFailure("The provider does not answer.", cause: failure.description)
            case .notAllowed:
                self = .providerFailure("Conclave may not connect to the provider.", cause: failure.description)
            case .badAnswer: self = .invalidProviderResponse(failure.description)
            }
        default: self.init(.unavailable, SignInFailure.unavailable.message, cause: "\(error)")
        }
    }

    private init(failure: SignInFailure) {
        switch failure {
        case .disabled: self.init(.disabled, failure.message)
        case .settingsChanged: self.init(.wrongState, failure.message)
        case .unusableClaims(let cause): self.init(.invalidIDToken, failure.message, cause: cause)
        case .notAuthorized: self.init(.notAuthorized, failure.message)
        case .usedOrExpired: self.init(.expiredCode, failure.message)
        case .ended: self.init(.ended, failure.message)
        case .wrongBinding: self.init(.wrongKey, failure.message)
        case .unavailable: self.init(.unavailable, failure.message)
        }
    }

    private static let advice =
        "Try again. If it fails again, ask an operator to run 'conclave sign-in check' and to read the node's log."

    static let tooManyAttempts = Self(
        .tooManyAttempts, "There are too many sign-ins right now. Wait a few seconds, and reload this page.")

    static func invalidRequest(_ problem: String) -> Self {
        Self(.invalidRequest, "\(problem) Start again from the console, or with 'aws login'.")
    }
    static func providerFailure(_ sentence: String, cause: String) -> Self {
        Self(.providerFailed, "\(sentence) \(advice)", cause: cause)
    }
    static func invalidProviderResponse(_ cause: String) -> Self {
        providerFailure("The provider's answer cannot be used.", cause: cause)
    }
    static func invalidIDToken(_ problem: String) -> Self {
        Self(.invalidIDToken, "The provider's ID token \(problem). \(advice)", cause: "the ID token \(problem)")
    }

    /// The HTTP status of the error page.
    var status: UInt16 {
        switch reason {
        case .invalidRequest, .wrongState, .expiredCode, .wrongVerifier, .invalidProof, .wrongKey, .ended: 400
        case .providerRefused, .invalidIDToken, .notAuthorized: 403
        case .disabled: 404
        case .tooManyAttempts: 429
        case .providerFailed: 502
        case .unavailable: 503
        }
    }

    /// The error as AWS's sign-in service would report it. The AWS CLI picks its advice based on `error`.
    var awsError: (status: UInt16, type: String, error: String) {
        switch reason {
        case .invalidRequest, .wrongState, .wrongVerifier, .invalidProof:
            (400, "ValidationException", "INVALID_REQUEST")
        case .expiredCode: (401, "AccessDeniedException", "AUTHCODE_EXPIRED")
        case .disabled, .ended, .wrongKey: (401, "AccessDeniedException", "TOKEN_EXPIRED")
        case .notAuthorized: (401, "AccessDeniedException", "INSUFFICIENT_PERMISSIONS")
        case .tooManyAttempts: (429, "TooManyRequestsError", "INVALID_REQUEST")
        case .providerRefused, .providerFailed, .invalidIDToken, .unavailable:
            (500, "InternalServerException", "server_error")
        }
    }
}
