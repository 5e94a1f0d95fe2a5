internal import JSON

extension PolicyReader {
    /// - Returns: Nil for identity and session policies, which have no principals.
    mutating func readPrincipals(
        _ members: Members, isAllow: Bool
    ) throws(PolicyError) -> InvertibleList<PrincipalPattern>? {
        let found = try either(.principal, or: .notPrincipal, members)
        guard use.hasPrincipals else {
            if found != nil { recordViolation(.prohibited(.principal)) }
            return nil
        }
        guard let (json, isInverted) = found else {
            recordViolation(.missing(.principal))
            return InvertibleList(entries: [], isInverted: false)
        }
        if isAllow, isInverted { recordViolation(.allowWithNotPrincipal) }
        let principals = try readPrincipals(json)
        if !isAllow, !isInverted { checkCanBeDenied(principals) }
        return InvertibleList(entries: principals, isInverted: isInverted)
    }

    /// No service or provider name contains a wildcard or a scheme, so a Deny for such a name would match nobody.
    private mutating func checkCanBeDenied(_ principals: [PrincipalPattern]) {
        for principal in principals {
            switch principal {
            case .service(let name), .federated(let name):
                let hasScheme = name.split(separator: ":").dropFirst().contains { $0.hasPrefix("//") }
                if hasScheme || name.contains(where: { $0 == "*" || $0 == "?" }) {
                    recordViolation(.deniesNobody(Self.excerpt(name[...])))
                }
            case .everyone, .account, .identity, .id, .nobody: break
            }
        }
    }

    /// Parses `"*"`, or a map from principal types to names.
    private mutating func readPrincipals(_ json: JSONValue) throws(PolicyError) -> [PrincipalPattern] {
        if case .string("*") = json { return [.everyone] }
        guard case .object(let kinds) = json, !kinds.isEmpty else { throw failure(.malformed(.principal)) }
        var principals: [PrincipalPattern] = []
        for kind in kinds {
            for name in try texts(kind.value, of: .principal) {
                if kind.name == "AWS" {
                    principals.append(readAWSPrincipal(name))
                    continue
                }
                if name.isEmpty || name == "*" { recordViolation(.malformed(.principal)) }
                switch kind.name {
                case "Service": principals.append(.service(name))
                case "Federated": principals.append(.federated(name))
                case "CanonicalUser": principals.append(.nobody)
                default: throw failure(.malformed(.principal), kind.name)
                }
            }
        }
        return principals
    }

    private mutating func readAWSPrincipal(_ text: String) -> PrincipalPattern {
        if let principal = PrincipalPattern(aws: text) { return principal }
        // Only stored policies contain unique IDs; callers submit ARNs.
        if isStored, !text.isEmpty, text.utf8.allSatisfy(PolicyASCII.isLetterOrDigit) { return .id(text) }
        recordViolation(.unsupportedPrincipal(Self.excerpt(text[...])))
        return .nobody
    }
}
