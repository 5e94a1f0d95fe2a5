/// A statement's location in its policy's text, counted as AWS's simulator does (iam-api.md 6.5).
package struct StatementRange: Hashable, Sendable {
    /// Line and column are 1-based; the column counts characters.
    package struct Position: Hashable, Sendable {
        package var line = 1
        package var column = 1
    }

    /// Just after the bracket that opens `Statement`, or else the end of the previous statement.
    package let start: Position
    /// Just after the statement's closing brace.
    package let end: Position

    /// - Parameter document: A valid policy, in which `Statement` is the only top-level member that is a list or an
    ///   object.
    static func all(in document: String) -> [StatementRange] {
        var ranges: [StatementRange] = []
        var position = Position()
        var start = Position()
        var depth = 0
        var statementDepth = 0
        var isInString = false
        var isEscaped = false
        for scalar in document.unicodeScalars {
            position =
                scalar == "\n"
                ? Position(line: position.line + 1) : Position(line: position.line, column: position.column + 1)
            if isInString {
                isInString = isEscaped || scalar != "\""
                isEscaped = !isEscaped && scalar == "\\"
                continue
            }
            switch scalar {
            case "\"": isInString = true
            case "{", "[":
                depth += 1
                if depth == 2 {
                    start = position
                    statementDepth = scalar == "[" ? 3 : 2
                }
            case "}", "]":
                if depth == statementDepth {
                    ranges.append(StatementRange(start: start, end: position))
                    start = position
                }
                depth -= 1
            default: break
            }
        }
        return ranges
    }
}
