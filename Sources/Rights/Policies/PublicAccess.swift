internal import Encodings

extension Policy {
    /// Whether any statement allows everyone, under conditions that anyone can meet. Used for `BlockPublicPolicy` and
    /// ValidateResourcePolicy (iam.md section 7).
    package var isPublic: Bool {
        statements.contains { statement in
            guard statement.isAllow, let principals = statement.principals else { return false }
            return (principals.isInverted || principals.entries.contains(.everyone))
                && !statement.conditions.contains(where: \.restrictsCaller)
        }
    }
}

extension Condition {
    /// Keys whose values identify the caller or its location.
    private static let callerIdentifyingKeys: Set<KnownKey> = [
        .principalARN, .principalAccount, .principalOrganization, .principalOrganizationPaths, .userID, .sourceARN,
        .sourceAccount, .sourceIP,
        .sourceVPC, .sourceVPCEndpoint,
    ]
    /// The shortest prefix lengths at which a network still restricts the caller.
    private static let v4BitsMin = 8
    private static let v6BitsMin = 32

    /// Whether only specific callers can meet the condition.
    var restrictsCaller: Bool {
        guard case .known(let key) = key, Self.callerIdentifyingKeys.contains(key), !conditionOperator.isNegated,
            !conditionOperator.hasIfExistsSuffix,
            conditionOperator.quantifier != .all
        else { return false }
        switch values {
        case .texts(let patterns), .textsIgnoringCase(let patterns), .arns(let patterns):
            return !patterns.isEmpty && patterns.allSatisfy(\.identifiesCaller)
        case .numbers(let numbers, .equal): return !numbers.isEmpty
        case .networks(let networks):
            return !networks.isEmpty
                && networks.allSatisfy { $0.prefixLength >= ($0.isV4 ? Self.v4BitsMin : Self.v6BitsMin) }
        case .numbers, .dates, .bools, .binaries, .mustBeAbsent, .unparsable: return false
        }
    }
}

extension Pattern {
    /// Whether the pattern identifies at least an account, an organization or a role. A pattern with a variable may
    /// match any caller.
    fileprivate var identifiesCaller: Bool {
        if hasVariables { return false }
        if !hasWildcards { return true }
        let prefix = String(decoding: bytes[..<literalPrefixLength], as: UTF8.self)
        if prefix.utf8.starts(with: "arn:".utf8) { return ARN(prefix)?.account.isEmpty == false }
        return prefix.utf8.contains(where: ":/".utf8.contains)
    }
}
