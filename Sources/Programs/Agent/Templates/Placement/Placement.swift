/// What the text around a placeholder means for its filter. A filter's output is only right where the file's reader
/// starts a new value: inside other quotes, its own quotes would become part of the value, and would protect nothing.
///
/// The scanners in this folder read an ``Outline``, and return a placement for each placeholder that has a problem.
enum Placement: Sendable {
    /// The reader would get a wrong value.
    ///
    /// - Parameter reason: Completes a sentence that starts with the filter's name.
    case invalid(reason: String)
    /// The value must not contain a character that would end the surrounding text.
    ///
    /// - Parameter reason: Completes a sentence that starts with the value.
    case forbids(Unicode.Scalar, reason: String)

    /// A template in which each placeholder is replaced by the byte ``marker``.
    typealias Outline = ArraySlice<UInt8>

    /// Never occurs in UTF-8.
    static let marker: UInt8 = 0xFF

    static let insideQuotes = invalid(
        reason: "adds the quotes itself, so it cannot stand inside quotes; make the placeholder the whole value, "
            + "or use |url for a part of a URL")
    static let insideLongerValue = invalid(
        reason: "adds quotes, which would become part of this longer value; make the placeholder the whole value, "
            + "or use |url for a part of a URL")
    static let afterBackslash = invalid(reason: "cannot follow a backslash, which would change the value; remove it")

    /// - Returns: The placements by index in the outline, supposing that every placeholder ends with this filter.
    static func scan(_ outline: Outline, for filter: TemplateFilter) -> [Int: Placement] {
        switch filter {
        case .shell: ShellScanner.scan(outline)
        case .yaml: YAMLScanner.scan(outline)
        case .json: JSONStringScanner.scan(outline)
        case .xml: XMLScanner.scan(outline)
        case .properties: escapedMarkers(in: outline)
        case .url, .base64: [:]
        }
    }

    private static func escapedMarkers(in outline: Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var isEscaped = false
        for index in outline.indices {
            if isEscaped, outline[index] == marker { placements[index] = afterBackslash }
            isEscaped = !isEscaped && outline[index] == "\\"
        }
        return placements
    }
}
