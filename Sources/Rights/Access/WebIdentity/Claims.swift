package import JSON

/// What policies can ask about a token: its claims that are a string, a number, a Boolean or a list of these, and the keys that AWS adds.
package struct Claims: Hashable, Sendable {
    /// Numbers and Booleans count as their text.
    package enum Value: Hashable, Sendable {
        case one(String)
        case list([String])
    }

    /// By name, in lower case.
    package private(set) var values: [String: Value] = [:]
    /// Claims inside objects, by their path in lower case: `realm_access.roles`. An object itself stands for the list of its members' names.
    package private(set) var nested: [String: Value] = [:]
    /// The names and paths of claims that have another form, or that the token only refers to (OpenID Connect Core, section 5.6.2).
    package private(set) var unreadable: Set<String> = []

    /// - Parameter audience: The client that has the token.
    /// - Throws: ``WebIdentityFailure/ambiguousClaims``: condition keys ignore case, and a second spelling must not get around a Deny.
    package init(_ claims: JSONValue, audience: String) throws(WebIdentityFailure) {
        guard case .object(let members) = claims else { throw .invalid }
        var names: Set<String> = []
        for member in members {
            let name = member.name.lowercased()
            guard names.insert(name).inserted else { throw .ambiguousClaims }
            values[name] = Value(member.value)
            if values[name] == nil { addNested(member.value, at: name, depth: 1) }
        }
        if case .object(let elsewhere) = claims["_claim_names"] { unreadable.formUnion(elsewhere.map { $0.name.lowercased() }) }
        // As in AWS: `aud` is `azp` where the token has that, and `oaud` is the token's own `aud`.
        values["aud"] = .one(audience)
        values["oaud"] = claims["aud"]?.texts.map { $0.count == 1 ? .one($0[0]) : .list($0) }
        if let methods = claims["amr"]?.texts { values["amr"] = methods.isEmpty ? nil : .list(methods) }
        if let number = claims["google"]?["organization_number"] ?? claims["google:organization_number"] {
            values["google/organization_number"] = Value(number)
        }
    }

    private mutating func addNested(_ json: JSONValue, at path: String, depth: Int) {
        guard case .object(let members) = json else {
            // Two spellings of one path must not get around a Deny.
            if let value = Value(json), nested[path] == nil { nested[path] = value } else if json.kind != .null { unreadable.insert(path) }
            return
        }
        if nested.updateValue(.list(members.map(\.name)), forKey: path) != nil { unreadable.insert(path) }
        // The limits keep the paths from taking much more memory than the token.
        guard depth < 4, path.utf8.count <= 255 else { return }
        for member in members { addNested(member.value, at: "\(path).\(member.name.lowercased())", depth: depth + 1) }
    }

    /// - Parameter name: In lower case.
    package subscript(name: String) -> Value? { values[name] }
}

extension Claims.Value {
    /// - Returns: Nil for null, an object, or a list of nothing else. Of a mixed list the rest counts, so that a Deny still finds it.
    fileprivate init?(_ json: JSONValue) {
        if case .array(let elements) = json {
            let texts = elements.compactMap(\.scalarText)
            guard elements.isEmpty || !texts.isEmpty else { return nil }
            self = .list(texts)
        } else {
            guard let text = json.scalarText else { return nil }
            self = .one(text)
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
