internal import AWSClient
internal import Import

/// The cluster has refused a value, since it would replace the login that a rotation owns.
struct LoginRefused: Error, CustomStringConvertible {
    /// Whole sentences.
    let cause: String

    /// Returns nil for any other response.
    init?(_ answer: SecretsAnswer) {
        guard answer.code == LoginRule.refusalCode else { return nil }
        cause = answer.message ?? answer.refusal
    }

    var description: String {
        "nothing was stored. \(cause)\nTo change another setting, start from "
            + "the current value, as 'conclave secret edit' does. If \(NewLoginOption.advice)."
    }
}
