/// An HTML fragment. Only string literals count as markup: interpolated text is escaped, for use in elements and in
/// quoted attributes.
struct Markup: ExpressibleByStringInterpolation, Sendable {
    struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var html = ""

        init(literalCapacity: Int, interpolationCount: Int) { html.reserveCapacity(literalCapacity) }

        mutating func appendLiteral(_ literal: StaticString) { html += "\(literal)" }
        mutating func appendInterpolation(markup parts: [Markup]) { html += parts.map(\.html).joined(separator: "\n") }
        mutating func appendInterpolation(markup: Markup) { html += markup.html }

        mutating func appendInterpolation(_ text: String) {
            for scalar in text.unicodeScalars {
                if "<>&\"'".unicodeScalars.contains(scalar) {
                    html += "&#\(scalar.value);"
                } else {
                    html.unicodeScalars.append(scalar)
                }
            }
        }
    }

    let html: String

    init(stringLiteral: StaticString) { html = "\(stringLiteral)" }
    init(stringInterpolation: StringInterpolation) { html = stringInterpolation.html }
}
