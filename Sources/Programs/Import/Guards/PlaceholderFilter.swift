internal import AWSClient
internal import CommandLine
internal import Crypto
internal import JSON

/// Decides what happens to each value of a file that has a ``Placeholder``.
struct PlaceholderFilter {
    enum Policy {
        /// Refuses the file for a certain placeholder, and warns of a possible one.
        case refuse
        case skip
        case store
    }

    let policy: Policy
    let fileGuard: FileGuard
    let warnings: ImportWarnings

    /// - Throws: ``InvalidValue`` if the whole file is refused.
    func keeps(_ value: SecretBytes, named name: @autoclosure () -> String) throws(InvalidValue) -> Bool {
        guard policy != .store, value.isUTF8,
            let placeholder = value.withUnsafeBytes({ Placeholder(in: $0[...], format: fileGuard.format) })
        else { return true }
        if policy == .skip {
            warnings.add("left out because of a placeholder", at: name())
            return false
        }
        if let error = fileGuard.refusal(of: placeholder, in: value, named: name()) { throw error }
        warnings.add(
            "seems to have a placeholder, which is stored as written; write the value itself, or give "
                + "--skip-placeholders", at: name())
        return true
    }

    func filter(_ items: [ImportItem]) throws(InvalidValue) -> [ImportItem] {
        var kept: [ImportItem] = []
        for item in items {
            if let value = item.fileValue, value.isText, try !keeps(value.bytes, named: item.name) { continue }
            kept.append(item)
        }
        return kept
    }

    func filter(_ members: [JSONMember], path: [String] = []) throws(InvalidValue) -> [JSONMember] {
        var kept: [JSONMember] = []
        for member in members {
            guard let value = try filter(member.value, path: path + [member.name]) else { continue }
            kept.append(JSONMember(name: member.name, value: value))
        }
        return kept
    }

    /// - Returns: Nil if nothing of the value is left.
    private func filter(_ value: JSONValue, path: [String]) throws(InvalidValue) -> JSONValue? {
        switch value {
        case .secret(let text):
            return try keeps(text, named: path.dottedPath) ? value : nil
        case .object(let members) where !members.isEmpty:
            let kept = try filter(members, path: path)
            return kept.isEmpty ? nil : .object(kept)
        case .array(let elements) where !elements.isEmpty:
            let kept = try elements.indices.map { index throws(InvalidValue) in
                try filter(elements[index], path: path + [String(index)])
            }
            // Null stands in for a skipped element, so that the others keep their indexes.
            return kept.allSatisfy { $0 == nil } ? nil : .array(kept.map { $0 ?? .null })
        default:
            return value
        }
    }
}

extension ImportItem {
    /// The only value of an item from a file; nil if the item is refused.
    var fileValue: FetchedSecretValue? { try? secret.get().versions.first?.value }
}
