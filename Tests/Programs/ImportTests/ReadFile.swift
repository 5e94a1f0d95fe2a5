import AWSClient
import CommandLine
import Crypto

@testable import Import

/// What `conclave import` makes of a text.
struct ReadFile: Equatable {
    var values: [String: String] = [:]
    /// The reasons for refused items, by name.
    var refusals: [String: String] = [:]
    var doubts = ""
    var skipped = ""
    var hasRefusedLines = false
    /// Why the whole file is refused; empty if it is not.
    var error = ""

    init(
        _ format: ImportFile.Format, _ text: String, secret: String? = nil, prefix: String? = "",
        dialect: EnvironmentDialect? = nil,
        isForced: Bool = false, skipsPlaceholders: Bool = false
    ) {
        let text = SecretBytes(utf8: text)
        let fileGuard = FileGuard(path: "-", format: format, prefix: prefix, secret: secret)
        let reader = FileReader(fileGuard: fileGuard, isForced: isForced, skipsPlaceholders: skipsPlaceholders)
        do throws(InvalidValue) {
            if !isForced { try fileGuard.checkFormat(of: text) }
            let items =
                switch format {
                case .env: try reader.environment(text, dialect: dialect).items
                case .json: try reader.json(text)
                case .yaml: try reader.yaml(text)
                case .properties: try reader.properties(text)
                case .kubernetes: try reader.kubernetes(text, includesNamespace: false)
                }
            for item in items {
                values[item.name] = item.fileValue?.bytes.unwipedString
                if case .failure(let error) = item.secret { refusals[item.name] = error.reason }
            }
            let content = FileContent(items, doubts: reader.doubts, fileGuard: fileGuard)
            doubts = content.doubts.lines.joined(separator: "\n")
            hasRefusedLines = content.hasRefusedLines
            skipped = reader.skipped.joined(separator: "\n")
        } catch { self.error = error.reason }
    }
}
