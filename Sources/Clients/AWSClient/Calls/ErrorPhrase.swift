/// The words that identify an error which has no code of its own. Other releases read and write them, so they must not
/// change; `Tests/text_parsing.py` checks that each still has a source.
package enum ErrorPhrase: String {
    // AWS's protocols have one code for these and other causes.
    case secretDeleted = "marked for deletion"
    case noValue = "for staging label"
    case rotationUnfinished = "previous rotation isn't complete"
    case cannotInvoke = "cannot invoke the specified Lambda function"
    case keyWithoutSecureString = "KeyId is required"
    case policyDenial = "perform:"
    case sessionPolicy = " session policy"
    case removesProtection = "(conclave:RemovesProtection)"
    case accessRequestable = "conclave access request '"
    // The record of a failed backup and a node's log hold only text.
    case noSnapshotStore = "this node has no snapshot-directory"
    case nodeRemoved = "was removed from the cluster"

    package func occurs(in message: String?) -> Bool { message?.contains(rawValue) == true }
}
