internal import AgentConfig
internal import CommandLine

/// Splits a template into text and placeholders. Braces that do not start a placeholder are kept as text, since JSON
/// and other template languages use them.
struct TemplateParser {
    private static let openingBraces = Array("{{".utf8)
    private static let closingBraces = Array("}}".utf8)

    private var remainingBytes: ArraySlice<UInt8>
    /// The line number of the placeholder being parsed.
    private(set) var line = 1

    init(_ text: String) { remainingBytes = Array(text.utf8)[...] }

    mutating func parts() throws(InvalidValue) -> [Template.Part] {
        var parts: [Template.Part] = []
        var text = remainingBytes
        while let byte = remainingBytes.first {
            let afterBraces = remainingBytes.dropFirst(Self.openingBraces.count)
            if byte == Self.openingBraces[0], remainingBytes.starts(with: Self.openingBraces) {
                if Self.beginsPlaceholder(afterBraces) {
                    let precedingText = text[..<remainingBytes.startIndex]
                    parts += [.text(precedingText), .placeholder(try placeholder(after: precedingText.last))]
                    text = remainingBytes
                    continue
                }
                if afterBraces.first == UInt8(ascii: "\\"), Self.beginsPlaceholder(afterBraces.dropFirst()) {
                    parts.append(.text(text[..<afterBraces.startIndex]))
                    text = afterBraces.dropFirst()
                }
            }
            if byte == UInt8(ascii: "\n") { line += 1 }
            remainingBytes = remainingBytes.dropFirst()
        }
        return parts + [.text(text)]
    }

    /// Also true for a near miss like `Secrets :`, which would become a program's literal password if it were left as
    /// text.
    private static func beginsPlaceholder(_ afterBraces: ArraySlice<UInt8>) -> Bool {
        let start = afterBraces.drop(while: isBlank)
        let word = start.prefix {
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0 | 0x20) || $0 == UInt8(ascii: "-")
        }
        return ["secret", "secrets", "ssm", "ssm-secure", "resolve"].contains(
            String(decoding: word, as: UTF8.self).lowercased())
            && start[word.endIndex...].drop(while: isBlank).first == UInt8(ascii: ":")
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }

    /// Consumes the placeholder at the start of ``remainingBytes``.
    private mutating func placeholder(after previous: UInt8?) throws(InvalidValue) -> Template.Placeholder {
        let afterBraces = remainingBytes.dropFirst(Self.openingBraces.count)
        let end = afterBraces.indices.first {
            afterBraces[$0] == UInt8(ascii: "\n")
                || [Self.openingBraces, Self.closingBraces].contains(where: afterBraces[$0...].starts)
        }
        guard let end, afterBraces[end...].starts(with: Self.closingBraces) else {
            throw InvalidValue("a placeholder is not closed; end it with }} on its line")
        }
        remainingBytes = afterBraces[end...].dropFirst(Self.closingBraces.count)
        let fields = afterBraces[..<end].split(separator: UInt8(ascii: "|"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self).trimmed }
        let filters = try fields.dropFirst().map(TemplateFilter.read)
        if let last = filters.last { try checkSurroundings(last, after: previous) }
        do throws(InvalidValue) {
            return Template.Placeholder(reference: try Self.reference(fields[0]), filters: filters, line: line)
        } catch {
            throw InvalidValue("'\(fields[0])' \(error.reason)")
        }
    }

    private static func reference(_ text: String) throws(InvalidValue) -> ValueReference {
        func after(_ prefix: String) -> String? { text.hasPrefix(prefix) ? text.dropFirst(prefix.count).trimmed : nil }
        if let rest = after("secret:") { return try ValueReference.parse(rest) }
        if let rest = after("resolve:secretsmanager:") { return try ValueReference.parseCloudFormation(rest) }
        if let rest = after(ValueReference.parameterPrefix) { return try ValueReference.parseParameter(rest) }
        for (prefix, isSecureString) in [("resolve:ssm:", false), ("resolve:ssm-secure:", true)] {
            guard let rest = after(prefix) else { continue }
            var reference = try ValueReference.parseParameter(rest)
            reference.isSecureString = isSecureString
            return reference
        }
        throw InvalidValue(
            "begins with neither 'secret:' nor 'ssm:', nor with 'resolve:' and 'secretsmanager:', 'ssm:' or 'ssm-secure:'; "
                + "to keep it as text, put a backslash after the {{")
    }

    /// Rejects surrounding characters that would silently change the value that the program reads.
    private func checkSurroundings(_ filter: TemplateFilter, after previous: UInt8?) throws(InvalidValue) {
        if filter.addsQuotes, let previous, previous == remainingBytes.first, #""'"#.utf8.contains(previous) {
            throw InvalidValue("|\(filter.rawValue) adds the quotes itself; remove those around the placeholder")
        }
        if filter == .shell, remainingBytes.first == UInt8(ascii: "\r") {
            throw InvalidValue(
                "the line ends with CRLF, and a shell would add the CR to the value; save the template with LF")
        }
    }
}
