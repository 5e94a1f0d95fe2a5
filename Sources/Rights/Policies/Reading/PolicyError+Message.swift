internal import JSON

extension PolicyError {
    /// The error message of the AWS service that accepts such documents (iam.md section 1, iam-api.md 6.4, 7.1 and
    /// 10.2; behaviour 3.16). If that message names no cause, the ``explanation`` is appended. KMS has no message, so
    /// the result may be empty.
    package var message: String {
        if let conclaveMessage { return withLocation(conclaveMessage) }
        let serviceMessage: String? =
            switch use {
            case .resource, .key: resourceMessage
            case .trust: trustMessage ?? identityMessage
            case .session: sessionMessage ?? identityMessage
            case .identity: identityMessage
            }
        if let serviceMessage { return serviceMessage }
        return use == .key ? explanation ?? "" : appendingExplanation(genericSyntaxMessage)
    }

    /// Appends the ``explanation``, if any, to a message.
    package func appendingExplanation(_ sentence: String) -> String {
        guard let explanation else { return sentence }
        return sentence + (sentence.hasSuffix(".") ? " " : ". ") + explanation
    }

    /// The error's location and cause. Nil if the text is not a policy at all.
    private var explanation: String? { (conclaveMessage ?? cause ?? identityMessage).map(withLocation) }

    private func withLocation(_ sentence: String) -> String {
        switch location {
        case .text(let line, let column)?: "Line \(line), column \(column): \(sentence)"
        case .statement(let number)?: "Statement \(number): \(sentence)"
        case nil: sentence
        }
    }

    /// AWS's generic message, which names no cause.
    private var genericSyntaxMessage: String {
        switch (use, rule) {
        case (.resource, _): "This resource policy contains a syntax error."
        case (.trust, .notJSON): "This policy contains invalid Json"
        case (_, .invalidConditionValue): "The policy failed legacy parsing"
        default: "Syntax errors in policy."
        }
    }

    /// Messages for Conclave's own limits and rules, which AWS does not have.
    private var conclaveMessage: String? {
        switch rule {
        case .limitExceeded(.statements):
            "The policy has more than \(Limit.statements.rawValue) statements. Combine some of them."
        case .limitExceeded(.values):
            "A list in the policy has more than \(Limit.values.rawValue) values. Use wildcards, or split the list."
        case .limitExceeded(.patternBytes):
            "A resource or pattern in the policy is longer than \(Limit.patternBytes.rawValue) bytes. Shorten it."
        case .tooLong(let characterCountMax) where use != .resource:
            "The policy has more than \(characterCountMax) characters. Shorten it."
        case .notJSON(let error) where error.reason == .tooManyValues:
            "The policy has more than \(JSONLimits().values) JSON values in all. Use wildcards, or split the policy."
        case .notJSON(let error) where error.reason == .tooDeep:
            "The policy is nested more than \(PolicyReader.depthMax) levels deep. Check its brackets."
        case .unmatchableDenyPrincipal(let name):
            "The Deny for \"\(name)\" would match nobody. Write the principal without wildcards and without https://."
        case .openToAllIssuers:
            "Principal \"*\" with sts:AssumeRoleWithWebIdentity would trust every token of every provider. Name the provider under Federated."
        case .unknownProviderKey(let key):
            "No provider that the trust policy names supplies the condition key \(key). Write the provider's URL without https://, a colon, "
                + "and the claim."
        default: nil
        }
    }

    private var resourceMessage: String? {
        switch rule {
        case .tooLong: "ResourcePolicy exceeds size limit."
        case .unsupportedPrincipal: "This resource policy contains an unsupported principal."
        default: nil
        }
    }

    private var trustMessage: String? {
        switch rule {
        case .missing(.statement): "Policy has no statements"
        case .missing(let element): "Missing required field \(element.rawValue)"
        case .prohibited(let element): "Has prohibited field \(element.rawValue)"
        case .unsupportedPrincipal(let name): "Invalid principal in policy: \"AWS\":\"\(name)\""
        case .invalidTrustAction: "AssumeRole policy may only specify STS AssumeRole actions."
        case .openToPublic(let provider, let keys):
            "Trust policy with trusted principal \(provider) must evaluate, using StringEquals, StringLike or StringEqualsIgnoreCase, "
                + "\(keys.joined(separator: " or ")) which is not scoped to all."
        default: nil
        }
    }

    private var sessionMessage: String? {
        switch rule {
        case .missing(.action): "Missing required field Action"
        case .invalidResourceFormat(let text): "The following resources are invalid : \(text)"
        default: nil
        }
    }

    private var identityMessage: String? {
        switch rule {
        case .prohibited: "Policy document should not specify a principal."
        case .oldVersion: "Policy document must be version 2012-10-17 or greater."
        case .duplicateSid: "Statement IDs (SID) in a single policy must be unique."
        case .missing(.action): "Policy statement must contain actions."
        case .missing(.resource): "Policy statement must contain resources."
        case .invalidResourceFormat(let text): "Resource \(text) must be in ARN format or \"*\"."
        case .invalidPartition(let name, let resource):
            "Partition \"\(name)\" is not valid for resource \"\(resource)\"."
        case .missingServicePrefix: "Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc."
        case .tooManyColons: "Actions/Condition can contain only one colon."
        case .invalidServicePrefix(let name): "Vendor \(name) is not valid"
        default: nil
        }
    }
}
