internal import Encodings
internal import Operator

extension PrincipalName {
    /// Returns the ARNs that this name stands for in a change's author: the author's own, its role's, both or none.
    /// A short name matches in any case and any account, as in `audit search`.
    func identities(of author: String) -> [String] {
        if self == .arn(author) { return [author] }
        guard let arn = ARN(author), !arn.resource.hasPrefix("federated-user/") else { return [] }
        func ifSame(_ left: String, _ right: String, _ arn: String) -> [String] {
            left.lowercased() == right.lowercased() ? [arn] : []
        }
        let rolePrefix = "arn:\(arn.partition):iam::\(arn.account):role/"
        switch (self, PrincipalName(arn.resource)) {
        case (.root, .root): return [author]
        case (.user(let given), .user(let user)), (.any(let given), .user(let user)): return ifSame(given, user, author)
        case (.role(let given), .session(let role, _)): return ifSame(given, role, rolePrefix + role)
        case (.session(let givenRole, let given), .session(let role, let session)):
            return ifSame("\(givenRole)/\(given)", "\(role)/\(session)", author)
        case (.any(let given), .session(let role, let session)):
            return ifSame(given, role, rolePrefix + role) + ifSame(given, session, author)
        // A session's ARN names its role without the path.
        case (.arn(let given), .session(let role, _)):
            return given.hasPrefix(rolePrefix) && given.hasSuffix("/" + role) ? [given] : []
        default: return []
        }
    }
}
