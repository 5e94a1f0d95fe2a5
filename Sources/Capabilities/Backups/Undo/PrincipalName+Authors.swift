internal import Operator

extension PrincipalName {
    /// Returns the ARNs that this name stands for in a change's author: the author's own, its role's, both or none.
    /// A short name matches in any case and any account, as in `audit search`.
    func identities(of author: String) -> [String] {
        if self == .arn(author) { return [author] }
        guard let (partition, account, name) = Self.parse(arn: author) else { return [] }
        func ifSame(_ left: String, _ right: String, _ arn: String) -> [String] {
            left.lowercased() == right.lowercased() ? [arn] : []
        }
        let rolePrefix = "arn:\(partition):iam::\(account):role/"
        switch (self, name) {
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

    private static func parse(arn: String) -> (partition: Substring, account: Substring, name: PrincipalName)? {
        let fields = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard fields.count == 6, !fields[5].hasPrefix("federated-user/") else { return nil }
        return (fields[1], fields[4], PrincipalName(String(fields[5])))
    }
}
