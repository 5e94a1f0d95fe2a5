internal import AWSClient
internal import CommandLine
internal import Glibc

/// A command line of the AWS CLI, whose options and aliases override the variables that `conclave with` sets.
struct AWSCLICommand {
    static let programName = "aws"
    static let endpointOption = "--endpoint-url"

    private let arguments: [String]

    /// Returns nil for any other program.
    init?(_ commandLine: [String]) {
        guard commandLine.first?.split(separator: "/").last == Self.programName[...] else { return nil }
        arguments = Array(commandLine.dropFirst())
    }

    /// - Throws: If an option or an alias could make the CLI call another server.
    func checkForRedirection() throws(CommandFailure) {
        for option in [Self.endpointOption, "--profile"] where arguments.contains(where: { Self.spells(option, $0) }) {
            throw CommandFailure(
                "\(option) after 'aws' would override the connection; put it before 'aws', like: conclave with \(option) "
                    + "\(option == Self.endpointOption ? "URL" : "NAME") aws kms list-keys")
        }
        // No setting moves or disables the CLI's alias file.
        guard let home = Self.homeDirectory else { return }
        let path = home + "/.aws/cli/alias"
        guard access(path, R_OK) == 0 else { return }
        let aliases = try SharedConfig.read(path)
        var pending = Self.commandWords(in: arguments)
        var visited: Set<String> = []
        while let name = pending.popLast() {
            guard visited.insert(name).inserted else { continue }
            for definition in aliases.allValues(of: name) {
                let words = definition.filter { !#"'"\"#.contains($0) }.split(whereSeparator: \.isWhitespace).map(
                    String.init)
                let runsShell = words.first?.hasPrefix("!") == true
                guard !runsShell, !words.contains(where: { Self.spells(Self.endpointOption, $0) }) else {
                    throw CommandFailure(
                        "the alias '\(name.asOneLine)' in '\(path)' \(runsShell ? "runs a shell command" : "sets an endpoint"), "
                            + "and so could call another server; write the command out, or rename the alias")
                }
                pending += Self.commandWords(in: words)
            }
        }
    }

    /// The CLI accepts `--option=value`, and any unambiguous start of an option's name.
    private static func spells(_ option: String, _ argument: String) -> Bool {
        let name = argument.prefix { $0 != "=" }
        return name.count > "--".count && option.hasPrefix(name)
    }

    /// Returns the words that may name the service or the operation. A word after an option may be its value, so it
    /// does not count as one of the two.
    private static func commandWords(in arguments: [String]) -> [String] {
        var words: [String] = []
        var certainCount = 0
        for (previous, word) in zip([""] + arguments, arguments) where certainCount < 2 && !word.hasPrefix("-") {
            words.append(word)
            if !previous.hasPrefix("-") { certainCount += 1 }
        }
        return words
    }

    /// Finds the home directory as Python does.
    private static var homeDirectory: String? {
        getenv("HOME").map { String(cString: $0) } ?? getpwuid(getuid()).map { String(cString: $0.pointee.pw_dir) }
    }
}
