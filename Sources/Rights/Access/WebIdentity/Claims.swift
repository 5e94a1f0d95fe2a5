package import JSON

/// The token claims that policy conditions can test: strings, numbers, Booleans and lists of these, plus the keys that
/// AWS adds.
package struct Claims: Hashable, Sendable {
    /// Numbers and Booleans are represented as text.
    package enum Value: Hashable, Sendable {
        case single(String)
        case list([String])
    }

    /// Top-level claims by lower-case name.
    package private(set) var topLevelValues: [String: Value] = [:]
    /// Claims inside objects, by lower-case path, such as `realm_access.roles`. An object's own value is the list of
    /// its member names.
    package private(set) var nestedValues: [String: Value] = [:]
    /// Names and paths of claims that have an unsupported form, or that the token only refers to (OpenID Connect Core,
    /// section 5.6.2).
    package private(set) var unreadablePaths: Set<String> = []

    /// - Parameter audience: The client that holds the token.
    /// - Throws: ``WebIdentityFailure/ambiguousClaims`` if two names differ only in case. Condition keys ignore case,
    ///   and a second spelling must not bypass a Deny.
    package init(_ claims: JSONValue, audience: String) throws(WebIdentityFailure) {
        guard case .object(let members) = claims else { throw .invalid }
        var names: Set<String> = []
        for member in members {
            let name = member.name.lowercased()
            guard names.insert(name).inserted else { throw .ambiguousClaims }
            topLevelValues[name] = Value(member.value)
            if topLevelValues[name] == nil { addNested(member.value, at: name, depth: 1) }
        }
        if case .object(let externalClaims) = claims["_claim_names"] {
            unreadablePaths.formUnion(externalClaims.map { $0.name.lowercased() })
        }
        // As in AWS: `aud` is `azp` where the token has that, and `oaud` is the token's own `aud`.
        topLevelValues["aud"] = .single(audience)
        topLevelValues["oaud"] = claims["aud"]?.texts.map { $0.count == 1 ? .single($0[0]) : .list($0) }
        if let methods = claims["amr"]?.texts { topLevelValues["amr"] = methods.isEmpty ? nil : .list(methods) }
        if let number = claims["google"]?["organization_number"] ?? claims["google:organization_number"] {
            topLevelValues["google/organization_number"] = Value(number)
        }
    }

    private mutating func addNested(_ json: JSONValue, at path: String, depth: Int) {
        guard case .object(let members) = json else {
            // Two spellings of one path must not bypass a Deny.
            if let value = Value(json), nestedValues[path] == nil {
                nestedValues[path] = value
            } else if json.kind != .null {
                unreadablePaths.insert(path)
            }
            return
        }
        if nestedValues.updateValue(.list(members.map(\.name)), forKey: path) != nil { unreadablePaths.insert(path) }
        // The limits keep the paths from taking much more memory than the token.
        guard depth < 4, path.utf8.count <= 255 else { return }
        for member in members { addNested(member.value, at: "\(path).\(member.name.lowercased())", depth: depth + 1) }
    }

    /// - Parameter name: The claim's name in lower case.
    package subscript(name: String) -> Value? {
        get { topLevelValues[name] }
        set { topLevelValues[name] = newValue }
    }
}

extension Claims.Value {
    /// Fails for null, an object, or a non-empty list without scalars. A mixed list keeps its scalars, so that a Deny
    /// still matches them.
    fileprivate init?(_ json: JSONValue) {
        if case .array(let elements) = json {
            let texts = elements.compactMap(\.scalarText)
            guard elements.isEmpty || !texts.isEmpty else { return nil }
            self = .list(texts)
        } else {
            guard let text = json.scalarText else { return nil }
            self = .single(text)
        }
    }
}

extension JSONValue {
    fileprivate var scalarText: String? {
        switch self {
        case .string(let text): text
        case .number(let number): number.text
        case .bool(let flag): flag ? "true" : "false"
        case .null, .secret, .array, .object: nil
        }
    }
}
