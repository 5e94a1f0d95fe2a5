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
    private(set) var warnings: [(line: Int, reason: String)] = []

    init(_ text: String, fixedLine: Int? = nil) {
        remainingBytes = Array(text.utf8)[...]
        line = fixedLine ?? 1
        countsLines = fixedLine == nil
    }

    mutating func parts() throws(InvalidValue) -> [Template.Part] { try checkingPlacements(of: try split()) }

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
                    // No other template language reads `{{- secret:NAME -}}`.
                    if Self.beginsPlaceholder(afterBraces.drop { $0.isOne(of: "-~+") }) {
                        throw InvalidValue(nearMiss.reason)
                    }
                    warnings.append((line, nearMiss.reason))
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

    /// Gives each placeholder its ``Placement``, rejects the invalid ones, and warns of the suspect ones. The last
    /// filter decides, since its output is what the program reads. If it only escapes the output of `shell` for a
    /// string, the command in that string counts too.
    private mutating func checkingPlacements(of parts: [Template.Part]) throws(InvalidValue) -> [Template.Part] {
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
        var placements: [[TemplateFilter]: [Int: Placement]] = [:]
        var stringPlacements = placements
        for (index, offset, var placeholder) in markers {
            guard let filter = placeholder.filters.last else { continue }
            var filters = placeholder.filters
            if placements[filters] == nil {
                placements[filters] = Placement.scan(outline[...], for: filter, after: filters.dropLast())
                if filter == .jsonUnquoted || filter == .xml, filters.dropLast().last == .shell {
                    stringPlacements[filters] = ShellScanner.scanStrings(in: outline[...], after: filters.dropLast(2))
                }
            }
            placeholder.placement = placements[filters]?[offset]
            if placeholder.placement == nil, let placement = stringPlacements[filters]?[offset] {
                placeholder.placement = placement
                filters.removeLast()
            }
            // The backslashes that a second `shell` adds are not the value's.
            while filters.suffix(2) == [.shell, .shell] { filters.removeLast() }
            placeholder.checkedFilterIndex = filters.count - 1
            line = placeholder.line
            switch placeholder.placement {
            case .invalid(let reason): throw InvalidValue("|\(filter.rawValue) \(reason)")
            case .suspect(let reason, let forbidden):
                if filter.addsQuotes, let quote = outline[..<offset].last, quote.isOne(of: "\"'"),
                    outline[(offset + 1)...].first == quote
                {
                    throw InvalidValue(
                        "|\(filter.rawValue) adds the quotes itself; remove those around the placeholder"
                            + (filter == .shell ? ", and use |json or |yaml if no shell reads it" : ""))
                }
                let consequence = forbidden.isEmpty ? "" : "; otherwise a later value may be refused"
                warnings.append((line, "|\(filters[placeholder.checkedFilterIndex].rawValue) \(reason)\(consequence)"))
            case .forbids, nil: break
            }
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
        let note = fields.joined().invisibleCharacter.map { "this placeholder has \($0)" }
        if let note { warnings.append((line, note + "; remove it unless the name has it too")) }
        do throws(InvalidValue) { return try placeholder(fields: fields) } catch {
            throw note.map { InvalidValue($0 + "; remove it") } ?? error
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
