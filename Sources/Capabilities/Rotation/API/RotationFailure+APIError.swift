package import API

extension RotationFailure: APIRefusal {
    package var apiError: APIError {
        switch self {
        case .unfinished:
            APIError(.invalidRequest, "A previous rotation isn't complete. That rotation will be reattempted.")
        case .notInProgress:
            APIError(.invalidRequest, "No rotation of this secret is under way. RotateSecret begins one.")
        case .disabled: APIError(.invalidRequest, "Rotation of this secret is switched off. RotateSecret resumes it.")
        case .functionChanged: .functionChanged
        case .codeIncomplete: APIError(.serviceUnavailable, "The upload of the code took too long. Try again.")
        case .tooManyInvocations: .throttled
        }
    }
}
