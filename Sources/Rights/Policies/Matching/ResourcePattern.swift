/// One entry of `Resource` or `NotResource` (iam.md sections 2.2 to 2.4).
enum ResourcePattern: Hashable, Sendable {
    /// `*`
    case everything
    /// `head` is the first five fields with their colons, in lower case; `lastField` is the remainder.
    case arn(head: Pattern, lastField: Pattern)

    /// Fails if the text cannot match any resource.
    init?(_ text: String, variables: Pattern.Features, use: PolicyUse) {
        if text == "*" {
            self = .everything
            return
        }
        guard text.hasPrefix("arn:") else { return nil }
        guard let headByteCount = text.utf8.span.lastARNFieldOffset else {
            guard use.padsWithWildcards(shortARN: text) else { return nil }
            let colons = text.utf8.count { $0 == UInt8(ascii: ":") }
            self.init(text + String(repeating: ":*", count: 5 - colons), variables: variables, use: use)
            return
        }
        self = .arn(
            head: Pattern(text.utf8.prefix(headByteCount).map(PolicyASCII.lowerCased), .wildcards),
            lastField: Pattern(text.utf8.dropFirst(headByteCount), variables.union(.wildcards)))
    }

    /// The literal prefix of the last ARN field, shared by every matching resource.
    var literalPrefix: ArraySlice<UInt8> {
        switch self {
        case .everything: []
        case .arn(_, let lastField): lastField.bytes[..<lastField.literalPrefixLength]
        }
    }

    /// Whether every variable has a value.
    func canResolveVariables(_ context: RequestContext) -> Bool {
        guard case .arn(_, let lastField) = self else { return true }
        return !lastField.hasVariables || lastField.substitutingVariables(context) != nil
    }

    func matches(_ resource: ResourceName, _ context: RequestContext, _ steps: StepBudget) -> Bool {
        guard case .arn(let head, let lastField) = self else { return true }
        let text = resource.text.utf8.span
        // Both heads have exactly five colons, so a wildcard cannot span one.
        guard head.matches(text.extracting(first: resource.headByteCount), context, steps) else { return false }
        if lastField.matches(text.extracting(resource.headByteCount...), context, steps) { return true }
        return resource.optionalSuffixByteCount > 0
            && lastField.matches(
                text.extracting(resource.headByteCount..<text.count - resource.optionalSuffixByteCount), context, steps)
    }
}
