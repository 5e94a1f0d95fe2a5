/// The words that identify an error which shares its code with other causes, where no field tells them apart. AWS or a
/// released node may have written them, so they must not change; `Tests/Checks/text_parsing.py` checks that each has a
/// source.
package enum ErrorPhrase: String {
    // AWS's own messages, for callers who may lack the right to read metadata.
    case secretDeleted = "marked for deletion"
    case noValue = "for staging label"
    case keyWithoutSecureString = "KeyId is required"
    case wrongRegion = "scoped to a valid region"
    // Denials in the audit trail, whose released format has the cause only in the message.
    case policyDenial = "perform:"
    case sessionPolicy = " session policy"
    case removesProtection = "(conclave:RemovesProtection)"

    package func occurs(in message: String?) -> Bool { message?.contains(rawValue) == true }
}
