internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Logging

/// Reports the values that ArgumentParser drops silently: an option that is not an array keeps only its last value.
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

    /// Options that decide who may give access, so that differing values are an error.
    private static let strictOptions: Set = ["--approvers"]
    private static let negationPrefix = "--no-"

    let declarations: [Declaration]

    init(of command: any ParsableCommand.Type) throws {
        let dump = [UInt8](command._dumpHelp().utf8)
        let json = SecretBytes(copying: dump.span.bytes)
        declarations = try JSONText.value(HelpDump.self, from: json).command.arguments ?? []
    }

    /// Prints a warning for each dropped value in a command line that has parsed as `command`.
    static func check(_ arguments: [String], of command: any ParsableCommand.Type) throws {
        guard mayRepeat(arguments) else { return }
        let options = try Self(of: command)
        // The standard error of a service is a log, with one JSON object per line.
        let isService = options.declaration(of: "--log-level") != nil
        for warning in try options.warnings(for: arguments) {
            if isService {
                Logger(label: "conclave") { _ in JSONLogHandler(logLevel: .warning) }.warning("\(warning)")
            } else {
                FileHandles.printToStandardError("Warning: \(warning).")
            }
        }
    }

    /// A quick test that saves most command lines the milliseconds of a help dump. It assumes that an option has only
    /// one long name.
    static func mayRepeat(_ arguments: [String]) -> Bool {
        let names = occurrences(in: arguments).map { withoutNegation($0.name) }
        return Set(names).count < names.count || names.count > 1 && names.contains { !$0.hasPrefix("--") }
    }

    /// Repeating the same value drops nothing, and gives no warning.
    func warnings(for arguments: [String]) throws(ValidationError) -> [String] {
        let given = Self.occurrences(in: arguments)
        var warnings: [String] = []
        for declaration in declarations where !declaration.isRepeating {
            guard let name = declaration.preferredName?.spelling else { continue }
            if declaration.kind == .flag {
                let forms = given.map(\.name).filter { Self.withoutNegation($0) == name }
                guard let last = forms.last, let other = forms.first(where: { $0 != last }) else { continue }
                warnings.append("\(other) is ignored, since \(last) follows it")
            } else if Set(given.filter { declaration.spellings.contains($0.name) }.map(\.value)).count > 1 {
                guard !Self.strictOptions.contains(name) else { throw ValidationError("Give \(name) once.") }
                warnings.append("\(name) is given more than once, and only its last value is used")
            }
        }
        return warnings
    }

    private func declaration(of name: String) -> Declaration? { declarations.first { $0.spellings.contains(name) } }

    /// Returns each option or flag before `--`, with the text that is its value if it takes one. The parser accepts a
    /// value that looks like an option only in the form `--name=value`.
    private static func occurrences(in arguments: [String]) -> [(name: String, value: String?)] {
        let words = arguments.prefix { $0 != "--" }
        return words.indices.filter { words[$0].hasPrefix("-") && words[$0] != "-" }.map { index in
            let parts = words[index].split(separator: "=", maxSplits: 1)
            return (String(parts[0]), parts.count > 1 ? String(parts[1]) : words.dropFirst(index + 1).first)
        }
    }

    private static func withoutNegation(_ name: String) -> String {
        name.hasPrefix(negationPrefix) ? "--" + name.dropFirst(negationPrefix.count) : name
    }
}
