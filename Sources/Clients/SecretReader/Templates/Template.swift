package import AgentConfig
package import CommandLine
package import Crypto
internal import Encodings
package import HTTPClient

/// A text with placeholders for secrets, and no logic. Substituted values are never scanned for placeholders.
package struct Template: Sendable {
    struct Placeholder: Sendable {
        let reference: ValueReference
        let filters: [TemplateFilter]
        let line: Int
        var checks: [Check] = []
    }

    enum Part: Sendable {
        case text(ArraySlice<UInt8>)
        case placeholder(Placeholder)
    }

    /// The maximum size of the rendered result. Many placeholders or chained filters can multiply a value's size.
    package static let byteCountMax = 16 << 20

    package let path: String
    /// What `--strict` refuses, each with its line. It depends only on the template's text.
    package let risks: [String]
    let parts: [Part]
    /// The whole text, if it has only white space and NUL bytes.
    package let blankText: [UInt8]?

    /// - Parameter resultPath: The file that gets the result. Its name may show the template's format.
    package init(path: String, resultPath: String? = nil) throws(CommandFailure) {
        try self.init(try TextFile.read(path), path: path, resultPath: resultPath)
    }

    /// - Parameter line: The line that all messages name, if the text is one value in the file.
    /// - Throws: ``CommandFailure`` with the line of an invalid placeholder.
    init(_ text: String, path: String, resultPath: String? = nil, line: Int? = nil) throws(CommandFailure) {
        blankText = text.utf8.allSatisfy { $0.isWhitespace || $0 == 0 } ? Array(text.utf8) : nil
        self.path = path
        var parser = TemplateParser(text, fixedLine: line)
        // One value in a file does not have that file's format.
        let paths = line == nil ? [resultPath ?? path, path] : []
        do throws(InvalidValue) { parts = try parser.parts(paths: paths) } catch {
            throw CommandFailure("line \(parser.line) of '\(path)': \(error.reason)")
        }
        var seen: Set<String> = []
        let lineRisks = parser.risks.sorted { $0.line < $1.line }.map { "line \($0.line) of '\(path)': \($0.reason)" }
        risks = blankText == nil ? lineRisks.filter { seen.insert($0).inserted } : ["the template '\(path)' is empty"]
    }

    package var references: [ValueReference] {
        parts.compactMap { if case .placeholder(let placeholder) = $0 { placeholder.reference } else { nil } }
    }

    package func render(_ fetchedVersions: FetchedVersions) throws(ClientFailure) -> SecretBytes {
        try render(fetchedVersions) { _, _ in }
    }

    /// - Parameter onValue: Gets each placeholder's value, and its form after each filter.
    /// - Throws: ``ClientFailure`` with the line of the first placeholder that cannot be filled.
    package func render(_ fetchedVersions: FetchedVersions, onValue: (SecretBytes, ValueReference) -> Void)
        throws(ClientFailure)
        -> SecretBytes
    {
        var pieces = [SecretBytes]()
        var byteCount = 0
        for part in parts {
            let piece =
                switch part {
                case .text(let text): text.withUnsafeBytes { SecretBytes(copying: $0) }
                case .placeholder(let placeholder): try value(of: placeholder, in: fetchedVersions, onValue: onValue)
                }
            pieces.append(piece)
            byteCount += piece.count
            guard byteCount <= Self.byteCountMax else {
                throw ClientFailure("the result of '\(path)' is \(Self.tooLargeText)")
            }
        }
        return SecretBytes(count: byteCount) { output in
            var cursor = ByteCursor(output)
            for piece in pieces { piece.withUnsafeBytes { cursor.append($0) } }
        }
    }

    private static let tooLargeText = "larger than \(byteCountMax >> 20) MiB"

    private func value(
        of placeholder: Placeholder, in fetchedVersions: FetchedVersions, onValue: (SecretBytes, ValueReference) -> Void
    )
        throws(ClientFailure)
        -> SecretBytes
    {
        let location = "line \(placeholder.line) of '\(path)'"
        var value: SecretBytes
        do throws(ClientFailure) { value = try fetchedVersions.value(of: placeholder.reference) } catch {
            let character = "\(placeholder.reference)".invisibleCharacter
            throw error.withContext(location + (character.map { ", whose placeholder has \($0)" } ?? ""))
        }
        onValue(value, placeholder.reference)
        do throws(InvalidValue) {
            if placeholder.filters.isEmpty { try TemplateFilter.requireText(value, allowsNUL: false) }
            try placeholder.check(value, filterCount: 0)
            for (index, filter) in placeholder.filters.enumerated() {
                value = try filter.apply(to: value)
                guard value.count <= Self.byteCountMax else {
                    throw InvalidValue("becomes \(Self.tooLargeText); use fewer filters")
                }
                onValue(value, placeholder.reference)
                try placeholder.check(value, filterCount: index + 1)
            }
        } catch { throw ClientFailure("\(location): the value of '\(placeholder.reference)' \(error.reason)") }
        return value
    }
}
