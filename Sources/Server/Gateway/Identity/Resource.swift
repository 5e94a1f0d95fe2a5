internal import Policies

/// What a call touches, as policies see it.
enum Resource: Sendable {
    /// `*`: nothing in particular.
    case any
    /// A secret, and its name or ARN as the caller wrote it.
    case secret(SecretTarget, id: String)
    /// A secret that is to be, by its name.
    case newSecret(String)
    indirect case function(FunctionARN)
    /// Something else, such as a user or a role: its ARN, and what AWS's refusals call it.
    case identity(arn: String, shown: String)
    /// The same under another name or path, by its ARN of now. Nil for what stays.
    case renamed(arn: String, name: String?, path: String?)
}

/// Something that a caller must be allowed to do, beside the action that its call is named after.
struct Right: Sendable {
    /// As policies name it: `secretsmanager:TagResource`.
    let action: String
    /// Nil for what the call itself touches.
    let resource: Resource?

    init(_ action: String) {
        self.action = action
        resource = nil
    }

    init(_ action: String, on resource: Resource) {
        self.action = action
        self.resource = resource
    }

    /// - Parameter arn: Of something else than the call touches.
    /// - Returns: Nil if that is not given, or no ARN: then the operation has a word for it.
    init?(_ action: String, on arn: String?) {
        guard let arn, ResourceName(arn: arn) != nil else { return nil }
        self.action = action
        resource = .identity(arn: arn, shown: arn)
    }
}
