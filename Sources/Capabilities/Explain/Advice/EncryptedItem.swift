internal import API
internal import Policies

/// The secret or parameter for which a request uses a KMS key.
struct EncryptedItem {
    static let secretKey = "kms:EncryptionContext:SecretARN"
    static let parameterKey = "kms:EncryptionContext:PARAMETER_ARN"
    private static let arnCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + ":-/_+=.@!")

    let conditionKey: String
    /// The item's ARN. A secret's has wildcards for its suffix, which changes with each attempt to create it.
    let arnPattern: String
    /// Nil for a direct call to KMS.
    let viaService: String?

    init?(_ value: RequestContext) {
        conditionKey = value(ConditionKey(Self.secretKey)) == nil ? Self.parameterKey : Self.secretKey
        // A refused caller chooses the context, and must not get wildcards or JSON into the advice.
        guard case .text(let arn)? = value(ConditionKey(conditionKey)), ResourceName(arn: arn) != nil,
            arn.utf8.allSatisfy(Self.arnCharacters.contains)
        else { return nil }
        arnPattern = conditionKey == Self.secretKey ? arn.dropLast(6) + "??????" : arn
        viaService = if case .text(let host)? = value(ConditionKey("kms:ViaService")) { host } else { nil }
    }
}
