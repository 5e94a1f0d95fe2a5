/// The words that identify an error which shares its code with other causes, where no field tells them apart. AWS or a
/// released node may have written them, so they must not change; `Tests/Checks/text_parsing.py` checks that each has a
/// source.
package enum ErrorPhrase: String {
    // AWS's own messages, for callers who may lack the right to read metadata.
    case secretDeleted = "marked for deletion"
    case noValue = "for staging label"
    case keyWithoutSecureString = "KeyId is required"
    case wrongRegion = "scoped to a valid region"
    case missingClaim = "Missing a required claim"
    // The 503 of a superseded cluster, or of a region whose standby has taken over.
    case outdatedData = "so its data may be outdated"
    // Denials in the audit trail, whose released format has the cause only in the message.
    case policyDenial = "perform:"
    case sessionPolicy = " session policy"
    case removesProtection = "(conclave:RemovesProtection)"
    // The parts of an access-denied error, which ``AccessDenial`` rewords.
    case refusedByCluster = "the cluster refuses: "
    case targetRefused = "is refused by the cluster: "
    case cannotRead = "cannot read "
    case notAuthorized = " is not authorized to perform: "
    case tokenNotAuthorized = "Not authorized to perform "
    case onResource = " on resource: "
    case explicitDeny = "with an explicit deny"
    case permissionsBoundary = "permissions boundary"
    case keyNotAllowed = "Access to KMS is not allowed"
    case kmsSuffix = " (Service: AWSKMS"
    case requestOffer = ". You can request access: "
    case requestEnd = " --reason TEXT"

    package func occurs(in message: String?) -> Bool { message?.contains(rawValue) == true }

    /// Returns the text on both sides of the phrase's first occurrence.
    func split(_ message: String) -> (before: String, after: String)? {
        message.firstRange(of: rawValue).map { (String(message[..<$0.lowerBound]), String(message[$0.upperBound...])) }
    }
}
