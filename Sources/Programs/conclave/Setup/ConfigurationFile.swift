internal import CommandLine
internal import Crypto
internal import Encodings
internal import Operator

/// A node's `conclave.yaml`: the lines of the package and the operator, and after them a block that setup has added.
///
/// The block's heading has its checksum. Setup may replace an unedited block, so that a wrong flag can be corrected.
/// After any edit, the block belongs to the operator.
struct ConfigurationFile {
    let text: String
    let settings: [String: String]
    /// The settings outside setup's block.
    let operatorSettings: [String: String]
    private let operatorText: String

    private static let heading = "\n# ---- Added by `conclave setup`, checksum "

    static func read() throws -> Self { try Self(TextFile.read(PackageFiles.configuration)) }

    init(_ text: String) throws {
        self.text = text
        let lastBlock = text.ranges(of: Self.heading).last.map { text[$0.lowerBound...] } ?? ""
        let lines = lastBlock.dropFirst().drop { $0 != "\n" }.dropFirst()
        operatorText = lastBlock == Self.block(String(lines)) ? String(text.dropLast(lastBlock.count)) : text
        settings = try Self.parse(text)
        operatorSettings = try Self.parse(operatorText)
    }

    var dataDirectory: DataDirectory {
        get throws {
            guard let path = settings["data-dir"], path.hasPrefix("/") else {
                throw CommandFailure(
                    "'\(PackageFiles.configuration)' needs an absolute data-dir, like /var/lib/conclave")
            }
            return DataDirectory(path: path)
        }
    }

    /// Returns the file with a new block. Throws if one of `required` contradicts the operator's lines.
    func adding(_ required: [String: String], defaults: [String: String] = [:]) throws -> Self {
        let wanted = defaults.merging(required) { $1 }.filter { operatorSettings[$0.key] == nil }
        if let name = Self.firstDifference(of: required, from: operatorSettings.merging(wanted) { $1 }) {
            throw CommandFailure(
                "'\(PackageFiles.configuration)' sets \(name) to '\(operatorSettings[name] ?? "")', not "
                    + "'\(required[name] ?? "")'; setup keeps your lines, so change that line or the flag")
        }
        guard !wanted.isEmpty else { return try Self(operatorText) }
        let lines = wanted.sorted { $0.key < $1.key }.map { "\($0.key): \"\(JSONEscape.escaped($0.value))\"\n" }
            .joined()
        guard let file = try? Self(operatorText + Self.block(lines)),
            file.settings == operatorSettings.merging(wanted, uniquingKeysWith: { $1 })
        else {
            throw CommandFailure(
                "setup cannot append to '\(PackageFiles.configuration)'; set these there yourself:\n\(lines)")
        }
        return file
    }

    /// Returns the name of a wanted setting that `actual` lacks, or has with another value.
    static func firstDifference(of wanted: [String: String], from actual: [String: String]) -> String? {
        func items(_ text: String?) -> [String]? { text?.split(separator: ",").map(\.trimmed).sorted() }
        return wanted.keys.sorted().first { items(wanted[$0]) != items(actual[$0]) }
    }

    private static func block(_ lines: String) -> String {
        "\(heading)\(SHA256.hash(lines.utf8.span.bytes).hex.prefix(8))\n\(lines)"
    }

    private static func parse(_ text: String) throws -> [String: String] {
        let file = try SettingsFile(
            text, path: PackageFiles.configuration, names: ServeSettings.names, listNames: ServeSettings.listSettings)
        let source = SettingsSource(file: file)
        return ServeSettings.names.reduce(into: [:]) { $0[$1] = source.rawSetting($1)?.text }
    }
}
