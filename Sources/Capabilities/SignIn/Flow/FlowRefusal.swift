internal import Providers

/// Why a step of a sign-in ends without a session.
struct FlowRefusal: Error, Equatable {
    /// As the metric and the audit trail name it.
    enum Reason: String, CaseIterable {
        case disabled
        case invalidRequest = "invalid_request"
        case wrongState = "wrong_state"
        case tooManyAttempts = "too_many_attempts"
        case providerRefused = "provider_refused"
        case providerFailed = "provider_failed"
        case invalidIDToken = "invalid_id_token"
        case notAdmitted = "not_admitted"
        case expiredCode = "expired_code"
        case wrongVerifier = "wrong_verifier"
        case invalidProof = "invalid_proof"
        case wrongKey = "wrong_key"
        case ended
        case unavailable
    }

    let reason: Reason
    /// For the person: the cause, and what to do.
    let message: String
    /// For the node's log, where the operator has to act. Like the message, it has no code and no token.
    let cause: String?
    /// Whether an invented code could have led to it, although the reason points at the provider.
    var mayBeCallersFault = false

    init(_ reason: Reason, _ message: String, cause: String? = nil) { (self.reason, self.message, self.cause) = (reason, message, cause) }

    init(_ error: any Error) {
        switch error {
        case let refusal as FlowRefusal: self = refusal
        case let failure as SignInFailure: self.init(failure: failure)
        case let failure as ProviderFailure:
            switch failure.kind {
            case .busy: self = .tooManyAttempts
            case .unavailable: self.init(failure: .unavailable)
            case .unreachable: self = .provider("The provider does not answer.", cause: failure.description)
            case .notAllowed: self = .provider("Conclave may not connect to the provider.", cause: failure.description)
            case .badAnswer: self = .garbage(failure.description)
            }
        default: self.init(.unavailable, SignInFailure.unavailable.message, cause: "\(error)")
        }
    }

    private init(failure: SignInFailure) {
        switch failure {
        case .disabled: self.init(.disabled, failure.message)
        case .settingsChanged: self.init(.wrongState, failure.message)
        case .unusableClaims(let cause): self.init(.invalidIDToken, failure.message, cause: cause)
        case .notAdmitted: self.init(.notAdmitted, failure.message)
        case .used: self.init(.expiredCode, failure.message)
        case .ended: self.init(.ended, failure.message)
        case .wrongBinding: self.init(.wrongKey, failure.message)
        case .unavailable: self.init(.unavailable, failure.message)
        }
    }

    private static let advice = "Try again. If it fails again, ask an operator to run 'conclave sign-in check' and to read the node's log."

    static let tooManyAttempts = Self(.tooManyAttempts, "There are too many sign-ins right now. Wait a few seconds, and reload this page.")

    static func invalid(_ flaw: String) -> Self { Self(.invalidRequest, "\(flaw) Start again from the console, or with 'aws login'.") }
    static func provider(_ sentence: String, cause: String) -> Self { Self(.providerFailed, "\(sentence) \(advice)", cause: cause) }
    static func garbage(_ cause: String) -> Self { provider("The provider's answer cannot be used.", cause: cause) }
    static func idToken(_ flaw: String) -> Self {
        Self(.invalidIDToken, "The provider's ID token \(flaw). \(advice)", cause: "the ID token \(flaw)")
    }

    /// Of a page.
    var status: UInt16 {
        switch reason {
        case .invalidRequest, .wrongState, .expiredCode, .wrongVerifier, .invalidProof, .wrongKey, .ended: 400
        case .providerRefused, .invalidIDToken, .notAdmitted: 403
        case .disabled: 404
        case .tooManyAttempts: 429
        case .providerFailed: 502
        case .unavailable: 503
        }
    }

    /// As AWS's sign-in service words it. The AWS CLI chooses its advice by `error`.
    var wireForm: (status: UInt16, type: String, error: String) {
        switch reason {
        case .invalidRequest, .wrongState, .wrongVerifier, .invalidProof: (400, "ValidationException", "INVALID_REQUEST")
        case .expiredCode: (401, "AccessDeniedException", "AUTHCODE_EXPIRED")
        case .disabled, .ended, .wrongKey: (401, "AccessDeniedException", "TOKEN_EXPIRED")
        case .notAdmitted: (401, "AccessDeniedException", "INSUFFICIENT_PERMISSIONS")
        case .tooManyAttempts: (429, "TooManyRequestsError", "INVALID_REQUEST")
        case .providerRefused, .providerFailed, .invalidIDToken, .unavailable: (500, "InternalServerException", "server_error")
        }
    }
}
