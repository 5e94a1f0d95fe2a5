/// What the text around a placeholder means for its value. A filter's output is only right where the file's reader
/// starts a new value: inside other quotes, its own quotes would become part of the value, and would protect nothing.
///
/// The scanners in this folder read an ``Outline``, and return a placement for each placeholder that some value would
/// break. They can only guess the file's grammar, so they refuse single values where they can, and not the template.
enum Placement: Sendable {
    /// The reader would get a wrong value, whatever the secret is. The template is refused.
    ///
    /// - Parameter reason: Completes a sentence that starts with the filter's name.
    case invalid(reason: String)
    /// The filter does not protect every value here.
    ///
    /// - Parameter reason: Completes a sentence that starts with the filter's name.
    /// - Parameter forbidden: Syntax that would take effect here. A value that contains it is refused.
    case fragile(reason: String, forbidden: [String] = [])
    /// The value is not escaped for this place, such as "the URL", so it must not contain one of these texts.
    case unescaped(in: String, advice: String, forbidden: [String], tolerates: Tolerance = [])
    /// The value stands in JSON without quotes, so it must be JSON itself.
    case jsonValue(isKey: Bool)
    /// The position is right, but the value must not contain one of these texts, which would end its surroundings.
    ///
    /// - Parameter reason: Completes a sentence that starts with the value.
    case forbids([String], reason: String)

    /// What an unescaped value may be or have, in spite of the forbidden texts.
    struct Tolerance: OptionSet {
        let rawValue: UInt8

        /// The placeholder ends its line, so a line end there changes nothing.
        static let finalLineEnd = Tolerance(rawValue: 1)
        /// A list or an object in JSON is meant as syntax here.
        static let jsonContainer = Tolerance(rawValue: 2)
    }

    /// A template in which each placeholder is replaced by the byte ``marker``.
    typealias Outline = ArraySlice<UInt8>

    /// Never occurs in UTF-8.
    static let marker: UInt8 = 0xFF
    /// Stands for any text inside a forbidden text.
    static let anyText: Character = "\0"

    /// Stand for the value's start and end in a forbidden text.
    static let (start, end) = ("\u{E000}", "\u{E001}")
    /// A forbidden text that every value contains. Unlike ``invalid(reason:)``, it also holds inside a nested text.
    static let everyValue = String(anyText)
    static let controlCharacters = (UInt8(1)..<0x20).map { String(Unicode.Scalar($0)) }

    static let insideQuotes = fragile(
        reason: "adds the quotes itself, but stands inside quotes; " + partAdvice, forbidden: [everyValue])
    static let insideLongerValue = fragile(reason: longerValueReason, forbidden: [everyValue])
    /// Where some formats take the filter's quotes as their own, as in Python's `b"..."`.
    static let maybeInsideLongerValue = fragile(reason: longerValueReason)
    private static let longerValueReason = "adds quotes, which become part of a longer value; " + partAdvice
    private static let partAdvice =
        "use |json-unquoted inside the double quotes of JSON, YAML or TOML, or |url for a part of a URL"
    static let afterBackslash = invalid(reason: "cannot follow a backslash, which would change the value; remove it")

    /// The texts for which a value is refused.
    var forbidden: [String] {
        switch self {
        case .invalid, .jsonValue: []
        case .fragile(_, let texts), .forbids(let texts, _), .unescaped(_, _, let texts, _): texts
        }
    }

    func alsoForbidding(_ texts: [String]) -> Placement {
        switch self {
        case .invalid, .jsonValue: self
        case .unescaped(let place, let advice, _, let tolerance):
            .unescaped(in: place, advice: advice, forbidden: forbidden + texts, tolerates: tolerance)
        case .fragile(let reason, _): .fragile(reason: reason, forbidden: forbidden + texts)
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
        case .url, .base64, .raw: [:]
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

extension Placement.Outline {
    /// The indices of the placeholders.
    var markers: [Int] { indices.filter { self[$0] == Placement.marker } }
}
