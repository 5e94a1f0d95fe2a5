internal import Encodings
internal import JSON

extension PolicyReader {
    private static let statementElements: Set<PolicyError.Element> = [
        .sid, .effect, .principal, .notPrincipal, .action, .notAction, .resource, .notResource, .condition,
    ]
    /// The actions allowed in a trust policy (iam-api.md 7.1). Case-sensitive.
    private static let trustActions: Set<String> = [
        "sts:AssumeRole", "sts:AssumeRoleWithWebIdentity", "sts:AssumeRoleWithSAML", "sts:TagSession",
        "sts:SetSourceIdentity",
    ]

    mutating func readStatement(_ json: JSONValue) throws(PolicyError) -> Statement {
        let members = try readMembers(json, of: .statement, allowed: Self.statementElements)
        let isAllow = try readEffect(members[.effect])
        return Statement(
            sid: try readSid(members[.sid]), isAllow: isAllow,
            principals: try readPrincipals(members, isAllow: isAllow),
            actions: try readActions(members, isAllow: isAllow), resources: try readResources(members),
            conditions: try readConditions(members[.condition], isAllow: isAllow))
    }

    /// Returns true for `Allow` and false for `Deny`.
    private func readEffect(_ json: JSONValue?) throws(PolicyError) -> Bool {
        switch json {
        case .string("Allow"): true
        case .string("Deny"): false
        case nil: throw failure(.missing(.effect))
        default: throw failure(.malformed(.effect))
        }
    }

    private mutating func readSid(_ json: JSONValue?) throws(PolicyError) -> String? {
        guard let json else { return nil }
        guard case .string(let text) = json else { throw failure(.malformed(.sid)) }
        // A KMS key's default policy has spaces in its `Sid`.
        if use != .key, !text.utf8.allSatisfy(PolicyASCII.isLetterOrDigit) { recordViolation(.malformed(.sid), text) }
        // Older versions of Terraform's provider write an empty `Sid` for statements that have none.
        return text.isEmpty ? nil : text
    }

    /// Returns whichever of an element and its negation the statement has, or nil if it has neither.
    func elementOrNegation(
        _ element: PolicyError.Element, or opposite: PolicyError.Element, _ members: Members
    ) throws(PolicyError) -> (value: JSONValue, isInverted: Bool)? {
        switch (members[element], members[opposite]) {
        case (let value?, nil): (value, false)
        case (nil, let value?): (value, true)
        case (nil, nil): nil
        case (_?, _?): throw failure(.contradiction(element))
        }
    }

    // MARK: Actions

    private mutating func readActions(_ members: Members, isAllow: Bool) throws(PolicyError) -> InvertibleList<Pattern>
    {
        guard let (json, isInverted) = try elementOrNegation(.action, or: .notAction, members) else {
            recordViolation(.missing(.action))
            return InvertibleList(entries: [], isInverted: false)
        }
        var patterns: [Pattern] = []
        for text in try readStrings(json, of: .action) {
            if use == .trust, isInverted || !Self.trustActions.contains(text) { recordViolation(.invalidTrustAction) }
            if !isStored, let violatedRule = violation(ofAction: text, grants: isAllow != isInverted) {
                recordViolation(violatedRule, text)
            }
            // An empty name, or one with whitespace, matches no action (iam.md section 2.1).
            guard !text.isEmpty, !text.hasSuffix(":"), text.utf8.allSatisfy({ $0 > UInt8(ascii: " ") }) else {
                continue
            }
            patterns.append(Pattern(text.utf8.map(PolicyASCII.lowerCased), .wildcards))
        }
        return InvertibleList(entries: patterns, isInverted: isInverted)
    }

    /// Validates an action: `*`, or `service:name` with wildcards only in the name. AWS also accepts a name with a
    /// comma or a space, which matches nothing.
    ///
    /// - Parameter grants: Whether a match grants permissions. If not, a name with a comma or a space is rejected,
    ///   since it would leave in place permissions that it is meant to remove.
    private func violation(ofAction text: String, grants: Bool) -> PolicyError.Rule? {
        if text == "*" { return nil }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count > 1 else { return .missingServicePrefix }
        guard parts.count == 2 else { return .tooManyColons }
        guard !parts[0].isEmpty, parts[0].utf8.allSatisfy(Self.isServiceNameCharacter) else {
            return .invalidServicePrefix(Self.excerpt(parts[0]))
        }
        let extraCharacters = grants ? "*?_, " : "*?_"
        let isValidName =
            !parts[1].isEmpty
            && parts[1].utf8.allSatisfy { Self.isServiceNameCharacter($0) || extraCharacters.utf8.contains($0) }
        return isValidName ? nil : .malformed(.action)
    }

    private static func isServiceNameCharacter(_ byte: UInt8) -> Bool {
        PolicyASCII.isLetterOrDigit(byte) || byte == UInt8(ascii: "-")
    }

    // MARK: Resources

    private mutating func readResources(_ members: Members) throws(PolicyError) -> InvertibleList<ResourcePattern> {
        guard let (json, isInverted) = try elementOrNegation(.resource, or: .notResource, members) else {
            // A trust policy's resource is implicitly its role.
            if use == .trust { return InvertibleList(entries: [.everything], isInverted: false) }
            recordViolation(.missing(.resource))
            return InvertibleList(entries: [], isInverted: false)
        }
        if use == .trust { recordViolation(.prohibited(isInverted ? .notResource : .resource)) }
        var patterns: [ResourcePattern] = []
        for text in try readStrings(json, of: .resource) {
            if !isStored, let violatedRule = violation(ofResource: text) { recordViolation(violatedRule) }
            if text.utf8.count > PolicyError.Limit.patternBytes.rawValue {
                recordViolation(.limitExceeded(.patternBytes))
            }
            if let pattern = ResourcePattern(text, variables: variableFeatures, use: use) { patterns.append(pattern) }
        }
        return InvertibleList(entries: patterns, isInverted: isInverted)
    }

    /// Validates a resource: `*`, or an ARN without wildcards in the service name. Identity policies may omit the
    /// trailing fields.
    private func violation(ofResource text: String) -> PolicyError.Rule? {
        if text == "*" { return nil }
        let fields = ARN.fields(ofPattern: text)
        guard fields[0] == "arn", fields.count == 6 || use == .identity && fields.count >= 3,
            fields.last?.isEmpty == false
        else {
            return .invalidResourceFormat(Self.excerpt(text[...]))
        }
        guard fields[1].hasPrefix("aws") || fields[1] == "*" else {
            return .invalidPartition(Self.excerpt(fields[1][...]), resource: Self.excerpt(text[...]))
        }
        let isValidService = !fields[2].isEmpty && fields[2].utf8.allSatisfy(Self.isServiceNameCharacter)
        return isValidService ? nil : .invalidResourceFormat(Self.excerpt(text[...]))
    }
}
