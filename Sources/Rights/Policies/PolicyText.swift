internal import Encodings
internal import JSON

/// The text of a policy document, as it is stored and shown.
package enum PolicyText {
    /// The number of characters that count towards IAM's quotas, which exclude whitespace (iam.md section 1).
    package static func quotaCharacterCount(of document: String) -> Int {
        document.unicodeScalars.count { $0 != " " && $0 != "\t" && $0 != "\n" && $0 != "\r" }
    }

    /// Returns a text that is equal for documents that differ only in white space, in the order of members and list
    /// elements, and in brackets around a single value. Invalid JSON is returned unchanged.
    package static func canonicalForm(of document: String) -> String {
        func text(of json: JSONValue) -> String {
            switch json {
            case .string(let text): "\"\(JSONEscape.escaped(text))\""
            case .array(let elements) where elements.count == 1: text(of: elements[0])
            case .array(let elements): "[\(elements.map(text).sorted().joined(separator: ","))]"
            case .object(let members):
                "{\(members.map { "\(text(of: .string($0.name))):\(text(of: $0.value))" }.sorted().joined(separator: ","))}"
            case .null, .bool, .number, .secret: "\(json)"
            }
        }
        return (try? JSONReader.read(document.utf8.span.bytes)).map(text) ?? document
    }

    /// Rewrites the `AWS` principals: ARNs to unique IDs when a policy is stored, and back when it is read (iam.md
    /// section 1). All other bytes are preserved.
    ///
    /// - Parameter document: A document that ``Policy`` has parsed. Invalid JSON is returned unchanged.
    /// - Parameter replacement: Returns the new name, or nil to keep the old one.
    /// - Throws: Any error from `replacement`.
    package static func replacingPrincipals<Failure: Error>(
        in document: String, _ replacement: (String) throws(Failure) -> String?
    ) throws(Failure) -> String {
        var finder = PrincipalFinder()
        // Invalid JSON has no principals.
        if let json = try? JSONReader.read(document.utf8.span.bytes) { finder.visit(json, level: 0) }
        var replacements: [Int: String] = [:]
        for (stringIndex, name) in finder.principals { replacements[stringIndex] = try replacement(name) }
        guard !replacements.isEmpty else { return document }

        let text = Array(document.utf8)
        var result: [UInt8] = []
        var position = 0
        var stringIndex = 0
        while position < text.count {
            var end = position + 1
            if text[position] == UInt8(ascii: "\"") {
                while text[end] != UInt8(ascii: "\"") { end += text[end] == UInt8(ascii: "\\") ? 2 : 1 }
                end += 1
                if let newName = replacements[stringIndex] {
                    result += "\"\(JSONEscape.escaped(newName))\"".utf8
                    position = end
                }
                stringIndex += 1
            }
            result += text[position..<end]
            position = end
        }
        return String(decoding: result, as: UTF8.self)
    }
}

/// Numbers a document's strings in text order, including member names, so that the principals can be located in the raw
/// text.
private struct PrincipalFinder {
    /// The member names that lead to a principal, outermost first.
    private static let path: [Set<String>] = [["Statement"], ["Principal", "NotPrincipal"], ["AWS"]]

    private(set) var principals: [(number: Int, name: String)] = []
    private var stringCount = 0

    /// - Parameter level: The number of `path` components matched so far; nil when off the path.
    mutating func visit(_ json: JSONValue, level: Int?) {
        switch json {
        case .string(let text):
            if level == Self.path.count { principals.append((stringCount, text)) }
            stringCount += 1
        case .array(let elements):
            for element in elements { visit(element, level: level) }
        case .object(let members):
            for member in members {
                stringCount += 1
                let isOnPath = level.map { $0 < Self.path.count && Self.path[$0].contains(member.name) } ?? false
                visit(member.value, level: isOnPath ? level.map { $0 + 1 } : nil)
            }
        case .null, .bool, .number, .secret: break
        }
    }
}
