internal import JSON

/// Compiles one policy document (iam.md section 1). The `PolicyReader+...` files parse its elements.
///
/// Errors that make the document impossible to evaluate are thrown. Other rule violations are recorded in `violation`,
/// and reject only newly submitted documents.
package struct PolicyReader {
    /// Maximum nesting of arrays and objects. A condition's values are at level five.
    package static let depthMax = 12
    /// Also the maximum length of `policyDocumentType` in IAM's API model.
    private static let characterCountMax = 131_072
    /// The limit for a secret's resource policy (Secrets Manager quotas).
    package static let resourceCharacterCountMax = 20_480

    /// The members of a document or a statement.
    typealias Members = [PolicyError.Element: JSONValue]

    let use: PolicyUse
    /// Whether the document is already stored, rather than newly submitted.
    let isStored: Bool
    /// The violation that AWS would report, of those found so far.
    private(set) var violation: PolicyError?
    /// The location currently being parsed.
    private var location: PolicyError.Location?
    /// Only version 2012-10-17 supports variables; in older documents `${` is plain text.
    private(set) var variableFeatures: Pattern.Features = []

    init(use: PolicyUse, isStored: Bool) {
        self.use = use
        self.isStored = isStored
    }

    func failure(_ rule: PolicyError.Rule, _ offendingText: String? = nil) -> PolicyError {
        var error = PolicyError(rule, in: use)
        error.location = location
        error.offendingText = offendingText.map { Self.excerpt($0[...]) }
        return error
    }

    /// Truncates a text for quoting in an error message.
    static func excerpt(_ text: Substring) -> String {
        text.utf8.count <= 128 ? String(text) : String(text.unicodeScalars.prefix(100)) + "..."
    }

    mutating func recordViolation(_ rule: PolicyError.Rule, _ offendingText: String? = nil) {
        // KMS accepts statements that have no effect (kms-api.md 7.2).
        if use == .key, rule == .missing(.action) || rule == .missing(.resource) { return }
        guard let violation, violation.rule.reportingRank <= rule.reportingRank else {
            violation = failure(rule, offendingText)
            return
        }
    }

    mutating func read(_ document: String) throws(PolicyError) -> [Statement] {
        let characterCountMax = use == .resource ? Self.resourceCharacterCountMax : Self.characterCountMax
        // Check the length first, since it bounds the cost of parsing.
        guard isStored || document.unicodeScalars.count <= characterCountMax else {
            throw failure(.tooLong(characterCountMax: characterCountMax))
        }
        if !isStored, let index = document.unicodeScalars.firstIndex(where: { !Self.isAllowedCharacter($0) }) {
            location = PolicyError.Location(
                offset: document.utf8.distance(from: document.startIndex, to: index), in: document)
            recordViolation(.forbiddenCharacter)
            location = nil
        }
        var limits = JSONLimits()
        limits.depth = Self.depthMax
        let json: JSONValue
        do throws(JSONError) {
            json = try JSONReader.read(document.utf8.span.bytes, limits: limits)
        } catch {
            // A location is not useful if the text contains no object at all.
            if document.utf8.contains(UInt8(ascii: "{")) {
                location = PolicyError.Location(offset: error.position, in: document)
            }
            throw failure(.notJSON(error))
        }
        let members = try readMembers(json, of: .statement, allowed: [.version, .id, .statement])
        try readVersion(members[.version])
        if let id = members[.id], id.kind != .string { throw failure(.malformed(.id)) }
        return try readStatements(members[.statement])
    }

    private static func isAllowedCharacter(_ character: Unicode.Scalar) -> Bool {
        0x20...0xFF ~= character.value || character == "\t" || character == "\n" || character == "\r"
    }

    private mutating func readVersion(_ json: JSONValue?) throws(PolicyError) {
        switch json {
        case .string("2012-10-17"): variableFeatures = .variables
        case nil, .string("2008-10-17"):
            if use == .identity { recordViolation(.oldVersion) }
        default: throw failure(.malformed(.version))
        }
    }

    private mutating func readStatements(_ json: JSONValue?) throws(PolicyError) -> [Statement] {
        let list: [JSONValue]
        switch json {
        case nil: throw failure(.missing(.statement))
        case .object?: list = [json ?? .null]
        case .array(let elements)?: list = elements
        default: throw failure(.malformed(.statement))
        }
        guard !list.isEmpty else { throw failure(.missing(.statement)) }
        if list.count > PolicyError.Limit.statements.rawValue { recordViolation(.limitExceeded(.statements)) }
        var statements: [Statement] = []
        var sids: Set<String> = []
        for (number, element) in zip(1..., list) {
            location = .statement(number)
            let statement = try readStatement(element)
            if let sid = statement.sid, !sids.insert(sid).inserted { recordViolation(.duplicateSid) }
            statements.append(statement)
        }
        location = nil
        return use == .trust ? readTrustStatements(statements) : statements
    }

    /// Returns an object's members, rejecting any that are not in `allowed`.
    ///
    /// - Parameter element: The element that the object represents, for error reporting.
    func readMembers(_ json: JSONValue, of element: PolicyError.Element, allowed: Set<PolicyError.Element>)
        throws(PolicyError) -> Members
    {
        guard case .object(let members) = json else { throw failure(.malformed(element)) }
        var result: Members = [:]
        for member in members {
            guard let name = PolicyError.Element(rawValue: member.name), allowed.contains(name) else {
                throw failure(.unknownElement, member.name)
            }
            result[name] = member.value
        }
        return result
    }

    /// Parses a string, or a non-empty list of strings.
    mutating func readStrings(_ json: JSONValue, of element: PolicyError.Element) throws(PolicyError) -> [String] {
        let list = if case .array(let elements) = json { elements } else { [json] }
        guard !list.isEmpty else { throw failure(.malformed(element)) }
        if list.count > PolicyError.Limit.values.rawValue { recordViolation(.limitExceeded(.values)) }
        var texts: [String] = []
        for value in list {
            guard case .string(let text) = value else { throw failure(.malformed(element)) }
            texts.append(text)
        }
        return texts
    }
}
