/// What the text around a placeholder means for its filter. A filter's output is only right where the file's reader
/// starts a new value: inside other quotes, its own quotes would become part of the value, and would protect nothing.
///
/// The scanners in this folder read an ``Outline``, and return a placement for each placeholder that has a problem.
/// They can only guess the file's grammar, so a placement is ``suspect(reason:forbidden:)`` unless it is surely wrong.
enum Placement: Sendable {
    /// The reader would get a wrong value, whatever the secret is. The template is refused.
    ///
    /// - Parameter reason: Completes a sentence that starts with the filter's name.
    case invalid(reason: String)
    /// The result is wrong in some formats, or for some values. The template is rendered with a warning.
    ///
    /// - Parameter reason: Completes a sentence that starts with the filter's name.
    /// - Parameter forbidden: Shell syntax that would take effect here. A value that contains it is refused.
    case suspect(reason: String, forbidden: [String] = [])
    /// The position is right, but the value must not contain one of these texts, which would end its surroundings.
    ///
    /// - Parameter reason: Completes a sentence that starts with the value.
    case forbids([String], reason: String)

    /// A template in which each placeholder is replaced by the byte ``marker``.
    typealias Outline = ArraySlice<UInt8>

    /// Never occurs in UTF-8.
    static let marker: UInt8 = 0xFF
    /// Stands for any text inside a forbidden text.
    static let anyText: Character = "\0"

    static let insideQuotes = suspect(
        reason: "adds the quotes itself, but seems to stand inside quotes; " + partAdvice)
    static let insideLongerValue = suspect(
        reason: "adds quotes, which may become part of a longer value; " + partAdvice)
    private static let partAdvice =
        "use |json-unquoted inside the double quotes of JSON, YAML or TOML, or |url for a part of a URL"
    static let afterBackslash = invalid(reason: "cannot follow a backslash, which would change the value; remove it")

    /// The texts for which a value is refused.
    var forbidden: [String] {
        switch self {
        case .invalid: []
        case .suspect(_, let texts), .forbids(let texts, _): texts
        }
    }

    func alsoForbidding(_ texts: [String]) -> Placement {
        switch self {
        case .invalid: self
        case .suspect(let reason, _): .suspect(reason: reason, forbidden: forbidden + texts)
        case .forbids(_, let reason): .forbids(forbidden + texts, reason: reason)
        }
    }

    /// - Returns: The placements by index in the outline, supposing that every placeholder ends with these filters.
    static func scan(_ outline: Outline, for filter: TemplateFilter, after previousFilters: [TemplateFilter] = [])
        -> [Int: Placement]
    {
        switch filter {
        case .shell: ShellScanner.scan(outline, after: previousFilters)
        case .yaml: YAMLScanner.scan(outline)
        case .json: JSONStringScanner.scan(outline)
        case .xml: XMLScanner.scan(outline)
        case .properties: escapedMarkers(in: outline)
        case .jsonUnquoted: UnquotedJSONScanner.scan(outline).merging(escapedMarkers(in: outline)) { $1 }
        case .url, .base64: [:]
        }
    }

    static func escapedMarkers(in outline: Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var isEscaped = false
        for index in outline.indices {
            if isEscaped, outline[index] == marker { placements[index] = afterBackslash }
            isEscaped = !isEscaped && outline[index] == "\\"
        }
        return placements
    }
}
