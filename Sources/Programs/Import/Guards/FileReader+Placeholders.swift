internal import AWSClient
internal import CommandLine
internal import Crypto
internal import JSON

/// Decides what happens to each value of a file that has a ``Placeholder``.
extension FileReader {
    /// - Throws: ``InvalidValue`` if the whole file is refused.
    func keeps(_ value: SecretBytes, named name: @autoclosure () -> String) throws(InvalidValue) -> Bool {
        guard skipsPlaceholders || !isForced, value.isUTF8,
            let placeholder = value.withUnsafeBytes({ Placeholder(in: $0[...], format: fileGuard.format) })
        else { return true }
        if skipsPlaceholders {
            skippedPlaceholders.count += 1
            if skippedPlaceholders.count <= Doubts.placesMax { skippedPlaceholders.names.append(name()) }
            return false
        }
        if let error = fileGuard.refusal(of: placeholder, in: value, named: name()) { throw error }
        if placeholder == .likely {
            doubts.add("seems to have a placeholder; write the value itself, or give --skip-placeholders", at: name())
        }
        return true
    }

    func filteringPlaceholders(_ items: [ImportItem]) throws(InvalidValue) -> [ImportItem] {
        var kept: [ImportItem] = []
        for item in items {
            if let value = item.fileValue, value.isText, try !keeps(value.bytes, named: item.name) { continue }
            kept.append(item)
        }
        return kept
    }

    func filteringPlaceholders(_ members: [JSONMember], path: [String] = []) throws(InvalidValue) -> [JSONMember] {
        var kept: [JSONMember] = []
        for member in members {
            guard let value = try filteringPlaceholders(member.value, path: path + [member.name]) else { continue }
            kept.append(JSONMember(name: member.name, value: value))
        }
        return kept
    }

    /// - Returns: Nil if nothing of the value is left.
    private func filteringPlaceholders(_ value: JSONValue, path: [String]) throws(InvalidValue) -> JSONValue? {
        switch value {
        case .secret(let text):
            return try keeps(text, named: path.dottedPath) ? value : nil
        case .object(let members) where !members.isEmpty:
            let kept = try filteringPlaceholders(members, path: path)
            return kept.isEmpty ? nil : .object(kept)
        case .array(let elements) where !elements.isEmpty:
            let kept = try elements.indices.map { index throws(InvalidValue) in
                try filteringPlaceholders(elements[index], path: path + [String(index)])
            }
            // Null stands in for a skipped element, so that the others keep their indexes.
            return kept.allSatisfy { $0 == nil } ? nil : .array(kept.map { $0 ?? .null })
        default:
            return value
        }
    }
}
