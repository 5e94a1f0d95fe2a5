internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Logging

/// Refuses the values that ArgumentParser drops silently: an option that is not an array keeps only its last value.
/// Messages quote no value, since a URL or a command may contain a credential.
struct RepeatedOptions {
    /// An argument in ArgumentParser's help dump, which is its only public description of a command's options.
    struct Declaration: Decodable {
        enum Kind: String, Decodable { case positional, option, flag }

        struct Name: Decodable {
            let kind: String
            let name: String

            var spelling: String { (kind == "long" ? "--" : "-") + name }
        }

        let kind: Kind
        let isRepeating: Bool
        let names: [Name]?
        let preferredName: Name?

        var spellings: [String] { (names ?? []).map(\.spelling) }
    }

    private struct HelpDump: Decodable {
        struct Command: Decodable { let arguments: [Declaration]? }

        let command: Command
    }

    /// Changes only how a result is printed, so a wrapper may set it and its caller override it.
    private static let overridableOption = "--format"
    private static let negationPrefix = "--no-"

    let declarations: [Declaration]

    init(of command: any ParsableCommand.Type) throws {
        let dump = [UInt8](command._dumpHelp().utf8)
        let json = SecretBytes(copying: dump.span.bytes)
        declarations = try JSONText.value(HelpDump.self, from: json).command.arguments ?? []
    }

    /// Throws if a value is dropped in a command line that has parsed as `command`.
    ///
    /// A service only logs that. Units and charts append arguments to override their own, and a refusal would keep the
    /// service down.
    static func check(_ arguments: [String], of command: any ParsableCommand.Type) throws {
        guard mayRepeat(arguments) else { return }
        let options = try Self(of: command)
        for conflict in options.conflicts(in: arguments) {
            guard options.isService else { throw ValidationError("\(conflict); give it once.") }
            Logger(label: "conclave") { _ in JSONLogHandler(logLevel: .warning) }
                .warning("\(conflict); the last one is used")
        }
    }

    var isService: Bool { declarations.contains { $0.spellings.contains("--log-level") } }

    /// A quick test that saves most command lines the milliseconds of a help dump. It assumes that an option has only
    /// one long name.
    static func mayRepeat(_ arguments: [String]) -> Bool {
        let names = occurrences(in: arguments).map { withoutNegation($0.name) }
        return Set(names).count < names.count || names.count > 1 && names.contains { !$0.hasPrefix("--") }
    }

    /// One clause for each option with a dropped value. Repeating the same value drops nothing.
    func conflicts(in arguments: [String]) -> [String] {
        let given = Self.occurrences(in: arguments)
        return declarations.filter { !$0.isRepeating }.compactMap { declaration in
            guard let name = declaration.preferredName?.spelling, name != Self.overridableOption else { return nil }
            if declaration.kind == .flag {
                let forms = Set(given.map(\.name).filter { Self.withoutNegation($0) == name })
                return forms.count > 1 ? "\(name) is given both with and without \(Self.negationPrefix)" : nil
            }
            let values = Set(given.filter { declaration.spellings.contains($0.name) }.map(\.value))
            return values.count > 1 ? "\(name) is given more than once, with different values" : nil
        }
    }

    /// Returns each option or flag before `--`, with the text that is its value if it takes one. The parser accepts a
    /// value that looks like an option only in the form `--name=value`.
    private static func occurrences(in arguments: [String]) -> [(name: String, value: String?)] {
        let words = arguments.prefix { $0 != "--" }
        return words.indices.filter { words[$0].hasPrefix("-") && words[$0] != "-" }.map { index in
            let parts = words[index].split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            return (String(parts[0]), parts.count > 1 ? String(parts[1]) : words.dropFirst(index + 1).first)
        }
    }

    private static func withoutNegation(_ name: String) -> String {
        name.hasPrefix(negationPrefix) ? "--" + name.dropFirst(negationPrefix.count) : name
    }
}
