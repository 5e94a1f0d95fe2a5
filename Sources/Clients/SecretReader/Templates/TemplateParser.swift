internal import AgentConfig
internal import CommandLine

/// Splits a template into text and placeholders. Braces that do not start a placeholder are kept as text, since JSON
/// and other template languages use them.
struct TemplateParser {
    private static let openingBraces = Array("{{".utf8)
    private static let closingBraces = Array("}}".utf8)

    private var remainingBytes: ArraySlice<UInt8>
    /// The line number of the placeholder being parsed.
    private(set) var line: Int
    private let countsLines: Bool
    /// The text that only `--strict` refuses.
    private(set) var risks: [(line: Int, reason: String)] = []

    init(_ text: String, fixedLine: Int? = nil) {
        remainingBytes = Array(text.utf8)[...]
        line = fixedLine ?? 1
        countsLines = fixedLine == nil
    }

    /// - Parameter paths: The result's and the template's.
    mutating func parts(paths: [String]) throws(InvalidValue) -> [Template.Part] {
        try addingChecks(to: try split(), paths: paths)
    }

    private mutating func split() throws(InvalidValue) -> [Template.Part] {
        var parts: [Template.Part] = []
        var text = remainingBytes
        while let byte = remainingBytes.first {
            if byte == Self.openingBraces[0], remainingBytes.starts(with: Self.openingBraces) {
                let afterBraces = remainingBytes.dropFirst(Self.openingBraces.count)
                if Self.beginsPlaceholder(afterBraces) {
                    parts += [.text(text[..<remainingBytes.startIndex]), .placeholder(try placeholder())]
                    text = remainingBytes
                    continue
                }
                if let nearMiss = NearMiss(afterBraces) {
                    guard case .upperCaseField = nearMiss else { throw InvalidValue(nearMiss.reason) }
                    risks.append((line, nearMiss.reason))
                }
                let escaped = afterBraces.dropFirst()
                if afterBraces.starts(with: "\\"), Self.beginsPlaceholder(escaped) || NearMiss(escaped) != nil {
                    parts.append(.text(text[..<afterBraces.startIndex]))
                    text = escaped
                }
            }
            if countsLines, byte == "\n" { line += 1 }
            remainingBytes = remainingBytes.dropFirst()
        }
        return parts + [.text(text)]
    }

    /// Gives each placeholder the checks for its place, and rejects those that no value would pass.
    private mutating func addingChecks(to parts: [Template.Part], paths: [String]) throws(InvalidValue)
        -> [Template.Part]
    {
        var outline: [UInt8] = []
        var markers: [(part: Int, offset: Int, placeholder: Template.Placeholder)] = []
        for (index, part) in parts.enumerated() {
            switch part {
            case .text(let text): outline += text
            case .placeholder(let placeholder):
                markers.append((index, outline.count, placeholder))
                outline.append(Placement.marker)
            }
        }
        var parts = parts
        var finder = PlacementFinder(outline[...], paths: paths)
        for (index, offset, var placeholder) in markers {
            line = placeholder.line
            placeholder.checks = try finder.checks(at: offset, filters: placeholder.filters)
            if let risk = placeholder.risk(sharesLine: finder.sharesLine(at: offset)) { risks.append((line, risk)) }
            parts[index] = .placeholder(placeholder)
        }
        return parts
    }

    /// Also true for spellings like `Secrets :`, which ``reference(_:)`` then rejects.
    private static func beginsPlaceholder(_ afterBraces: ArraySlice<UInt8>) -> Bool {
        let start = afterBraces.drop(while: \.isBlank)
        let word = start.prefix { $0.isLetter || $0 == "-" }
        return ["secret", "secrets", "ssm", "ssm-secure", "resolve"].contains(
            String(decoding: word, as: UTF8.self).lowercased())
            && start[word.endIndex...].drop(while: \.isBlank).starts(with: ":")
    }

    /// Consumes the placeholder at the start of ``remainingBytes``.
    private mutating func placeholder() throws(InvalidValue) -> Template.Placeholder {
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
        do throws(InvalidValue) { return try placeholder(fields: fields) } catch {
            throw fields.joined().invisibleCharacter.map { InvalidValue("this placeholder has \($0); remove it") }
                ?? error
        }
    }

    private func placeholder(fields: [String]) throws(InvalidValue) -> Template.Placeholder {
        let filters = try fields.dropFirst().map(TemplateFilter.read)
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
}
