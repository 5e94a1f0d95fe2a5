internal import CommandLine
internal import HTTPClient

/// Classifies error responses in AWS's JSON and Query protocols.
extension ClientResponse {
    private static let unknownKeyCodes: Set<String?> = ["UnrecognizedClientException", "InvalidClientTokenId"]
    private static let unusableKeyCodes: Set<String?> = [
        "ExpiredToken", "ExpiredTokenException", "InvalidSignatureException", "SignatureDoesNotMatch",
    ]

    private var errorCode: String? {
        status < 400 ? nil : SecretsAnswer(self).code ?? XMLAnswer(body: body).text("Code")
    }

    /// The service's error code and message, for display.
    var refusal: String {
        let message = SecretsAnswer(self).message ?? queryMessage
        return (errorCode ?? "status \(status)") + (message.map { ": \($0)" } ?? "")
    }

    /// The message of an error in the Query protocol, with the client's advice.
    var queryMessage: String? { Self.message(XMLAnswer(body: body).text("Message"), advice: advice) }

    static func message(_ message: String?, advice: String?) -> String? {
        guard let advice, let text = message?.trimmed else { return message }
        return text + (text.hasSuffix(".") ? " " : ". ") + advice
    }

    package var isThrottled: Bool { status == 429 || errorCode?.hasPrefix("Throttling") == true }
    var rejectsSession: Bool { status < 500 && Self.unknownKeyCodes.contains(errorCode) }
    var rejectsCredentials: Bool { rejectsSession || Self.unusableKeyCodes.contains(errorCode) }
}

extension ClientFailure {
    /// Whether no node can serve the call now, as opposed to a refusal, throttling or a wrong setting.
    package var isOutage: Bool {
        isRetryable && certificateError == nil && !isResponseTooLong && busy?.response.isThrottled != true
            && code?.hasPrefix("Throttling") != true
    }
}
