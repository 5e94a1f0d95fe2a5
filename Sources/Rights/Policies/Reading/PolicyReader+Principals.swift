internal import JSON

extension PolicyReader {
    /// - Returns: Nil for identity and session policies, which have no principals.
    mutating func readPrincipals(
        _ members: Members, isAllow: Bool
    ) throws(PolicyError) -> InvertibleList<PrincipalPattern>? {
        let principalElement = try elementOrNegation(.principal, or: .notPrincipal, members)
        guard use.hasPrincipals else {
            if principalElement != nil { recordViolation(.prohibited(.principal)) }
            return nil
        }
        guard let (json, isInverted) = principalElement else {
            recordViolation(.missing(.principal))
            return InvertibleList(entries: [], isInverted: false)
        }
        if isAllow, isInverted { recordViolation(.allowWithNotPrincipal) }
        let principals = try readPrincipals(json)
        if !isAllow, !isInverted { checkDenyPrincipals(principals) }
        return InvertibleList(entries: principals, isInverted: isInverted)
    }

    /// Records a violation for a service or provider name with a wildcard or a scheme. No real name contains one, so a
    /// Deny for it would match nobody.
    private mutating func checkDenyPrincipals(_ principals: [PrincipalPattern]) {
        for principal in principals {
            switch principal {
            case .service(let name), .federated(let name):
                let hasScheme = name.split(separator: ":").dropFirst().contains { $0.hasPrefix("//") }
                if hasScheme || name.contains(where: { $0 == "*" || $0 == "?" }) {
                    recordViolation(.unmatchableDenyPrincipal(Self.excerpt(name[...])))
                }
            case .everyone, .account, .identity, .id, .unsupported: break
            }
        }
    }

    /// Parses `"*"`, or a map from principal types to names.
    private mutating func readPrincipals(_ json: JSONValue) throws(PolicyError) -> [PrincipalPattern] {
        if case .string("*") = json { return [.everyone] }
        guard case .object(let kinds) = json, !kinds.isEmpty else { throw failure(.malformed(.principal)) }
        var principals: [PrincipalPattern] = []
        for kind in kinds {
            for name in try readStrings(kind.value, of: .principal) {
                if kind.name == "AWS" {
                    principals.append(readAWSPrincipal(name))
                    continue
                }
                if name.isEmpty || name == "*" { recordViolation(.malformed(.principal)) }
                switch kind.name {
                case "Service": principals.append(.service(name))
                case "Federated": principals.append(.federated(name))
                case "CanonicalUser": principals.append(.unsupported)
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
        return .unsupported
    }
}
