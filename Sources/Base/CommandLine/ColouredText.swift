internal import Glibc

/// Text in which status words have a colour: `"The cluster is \("healthy", .good)."`
///
/// Colours are stored separately until the text is written, so user-supplied text cannot inject its own.
package struct ColouredText: Sendable, ExpressibleByStringInterpolation, StringInterpolationProtocol {
    /// The raw values are the terminal's codes for green, yellow and red.
    package enum Colour: Int, Sendable {
        case good = 32
        case warning = 33
        case bad = 31
    }

    fileprivate var parts: [(text: String, colour: Colour?)] = []

    package init(_ text: String, _ colour: Colour? = nil) { parts = [(text, colour)] }
    package init(stringLiteral text: String) { self.init(text) }
    package init(stringInterpolation: Self) { self = stringInterpolation }
    package init(literalCapacity: Int, interpolationCount: Int) {}

    package mutating func appendLiteral(_ text: String) { parts.append((text, nil)) }
    package mutating func appendInterpolation(_ value: some CustomStringConvertible, _ colour: Colour? = nil) {
        parts.append(("\(value)", colour))
    }
    package mutating func appendInterpolation(_ text: Self) { parts += text.parts }

    package static func += (left: inout Self, right: Self) { left.parts += right.parts }

    package var plainText: String { parts.map(\.text).joined() }
}

extension FileHandles {
    /// Prints in colour if standard output is a terminal, unless `NO_COLOR` is set (no-color.org) or the terminal has
    /// no colour support.
    package static func print(coloured text: ColouredText) {
        let hasColours =
            isatty(STDOUT_FILENO) == 1 && EnvironmentVariables.text("NO_COLOR") == nil
            && EnvironmentVariables.text("TERM") != "dumb"
        guard hasColours else { return Self.print(text.plainText) }
        // Write errors are ignored here; printing the next part of the text reports them.
        func setColour(_ code: Int) {
            _ = Array("\u{1B}[\(code)m".utf8).withUnsafeBytes { writeUnescaped($0, to: STDOUT_FILENO) }
        }
        for (text, colour) in text.parts {
            if let colour { setColour(colour.rawValue) }
            Self.print(text)
            if colour != nil { setColour(0) }
        }
    }
}
