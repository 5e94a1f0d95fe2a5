internal import ArgumentParser
internal import Launcher

/// Separates the options of `conclave with` from its program's, as env(1) does: the first word that is no option starts
/// the program. The parser and the checks of the command line all stop at `--`, so one is inserted there.
enum ProgramArguments {
    /// - Parameter arguments: The command line without the program's name.
    static func separated(in arguments: [String]) throws -> [String] {
        guard arguments.first == WithCommand._commandName else { return arguments }
        var index = 1
        if arguments.count > index, arguments[index].hasPrefix("-") {
            let options = try RepeatedOptions(of: WithCommand.self).declarations.filter { $0.kind == .option }
            while index < arguments.count, arguments[index].hasPrefix("-") {
                guard arguments[index] != "--" else { return arguments }
                index += options.contains { $0.spellings.contains(arguments[index]) } ? 2 : 1
            }
        }
        return index < arguments.count ? arguments[..<index] + ["--"] + arguments[index...] : arguments
    }
}
