internal import Encodings
internal import Identities
package import Policies
internal import State

/// Resource policies store users and roles by unique ID, and display them by ARN. These methods convert between the
/// two.
extension IdentityCache {
    /// Returns the unique ID of the user or role with this ARN.
    ///
    /// - Returns: Nil for principals that have no unique ID, such as accounts and sessions.
    /// - Throws: MalformedPolicyDocumentException if the principal does not exist, or its ARN is malformed.
    package func id(ofPrincipal name: String) throws(APIError) -> String? {
        let owner = ARN(name)?.account ?? name
        guard AccountID(owner) != nil || owner.hasPrefix("arn:") else { return nil }
        guard let id = AccountID(owner), let account = try currentAccount(id) else {
            throw APIError(PolicyError(.unsupportedPrincipal(name), in: .resource))
        }
        do throws(PolicyError) { return try account.identities.principalID(name) } catch {
            throw APIError(PolicyError(error.rule, in: .resource))
        }
    }

    /// Returns the ARN of the user or role with this unique ID, in any account.
    ///
    /// - Returns: Nil if the user or role no longer exists, or if `id` is another kind of principal name.
    package func arn(ofPrincipal id: String) throws(APIError) -> String? {
        guard id.hasPrefix("A") else { return nil }
        for account in try accountIDs() {
            if let arn = try currentAccount(account)?.identities.principalARN(id) { return arn }
        }
        return nil
    }
}

extension APIError {
    package init(_ error: PolicyError) {
        if case .tooLong = error.rule {
            self.init(.invalidParameter, error.message)
        } else {
            self.init(.malformedPolicyDocument, error.message)
        }
    }
}
