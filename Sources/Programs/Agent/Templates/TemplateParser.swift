internal import AWSClient
internal import CommandLine

/// Splits a template into text and placeholders. Braces that do not start a placeholder are kept as text, since JSON
/// and other template languages use them.
struct TemplateParser {
    private static let open = Array("{{".utf8)
    private static let close = Array("}}".utf8)

    private var rest: ArraySlice<UInt8>
    /// The line number of the placeholder being parsed.
    private(set) var line = 1

    init(_ text: String) { rest = Array(text.utf8)[...] }

    mutating func parts() throws(InvalidValue) -> [Template.Part] {
        var parts: [Template.Part] = []
        var text = rest
        while let byte = rest.first {
            let inside = rest.dropFirst(Self.open.count)
            if byte == Self.open[0], rest.starts(with: Self.open) {
                if Self.beginsPlaceholder(inside) {
                    let before = text[..<rest.startIndex]
                    parts += [.text(before), .placeholder(try placeholder(after: before.last))]
                    text = rest
                    continue
                }
                if inside.first == UInt8(ascii: "\\"), Self.beginsPlaceholder(inside.dropFirst()) {
                    parts.append(.text(text[..<inside.startIndex]))
                    text = inside.dropFirst()
                }
            }
            if byte == UInt8(ascii: "\n") { line += 1 }
            rest = rest.dropFirst()
        }
        return parts + [.text(text)]
    }

    /// Also true for a near miss like `Secrets :`, which would become a program's literal password if it were left as
    /// text.
    private static func beginsPlaceholder(_ inside: ArraySlice<UInt8>) -> Bool {
        let start = inside.drop(while: isBlank)
        let word = start.prefix {
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0 | 0x20) || $0 == UInt8(ascii: "-")
        }
        return ["secret", "secrets", "ssm", "ssm-secure", "resolve"].contains(
            String(decoding: word, as: UTF8.self).lowercased())
            && start[word.endIndex...].drop(while: isBlank).first == UInt8(ascii: ":")
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }

    /// Consumes the placeholder at the start of ``rest``.
    private mutating func placeholder(after previous: UInt8?) throws(InvalidValue) -> Template.Placeholder {
        let inside = rest.dropFirst(Self.open.count)
        let end = inside.indices.first {
            inside[$0] == UInt8(ascii: "\n") || [Self.open, Self.close].contains(where: inside[$0...].starts)
        }
        guard let end, inside[end...].starts(with: Self.close) else {
            throw InvalidValue("a placeholder is not closed; end it with }} on its line")
        }
        rest = inside[end...].dropFirst(Self.close.count)
        let fields = inside[..<end].split(separator: UInt8(ascii: "|"), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self).trimmed }
        let filters = try fields.dropFirst().map(TemplateFilter.read)
        if let last = filters.last { try check(last, after: previous) }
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
    private func check(_ filter: TemplateFilter, after previous: UInt8?) throws(InvalidValue) {
        if filter.addsQuotes, let previous, previous == rest.first, #""'"#.utf8.contains(previous) {
            throw InvalidValue("|\(filter.rawValue) adds the quotes itself; remove those around the placeholder")
        }
        if filter == .shell, rest.first == UInt8(ascii: "\r") {
            throw InvalidValue(
                "the line ends with CRLF, and a shell would add the CR to the value; save the template with LF")
        }
    }
}
