package import ArgumentParser
internal import CommandLine
internal import Files
internal import Glibc

package struct CompletionCommand<Root: ParsableCommand>: ParsableCommand {
    package static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "completion",
            abstract: "Install shell completion for commands, options and the names of secrets.",
            discussion: """
                Without SHELL, it adds one line to the startup file of the shell in $SHELL. With SHELL, it prints that shell's script instead.

                Example:
                  conclave completion
                """)
    }

    @Argument(help: "bash, zsh or fish.")
    var shell: Shell?

    @Flag(help: "Install the completion for SHELL, instead of printing its script.")
    var install = false

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    private struct Report: Encodable {
        let shell: String
        var script: String?
        var file: String?
        var changed: Bool?
    }

    package init() {}

    package func run() throws {
        if let shell, !install {
            let script = shell.script(for: Root.self)
            return FileHandles.print(
                format == .json ? JSONText.line(Report(shell: shell.rawValue, script: script)) : script)
        }
        guard
            let shell = shell
                ?? EnvironmentVariables.text("SHELL")?.split(separator: "/").last.flatMap({
                    Shell(rawValue: String($0))
                })
        else {
            throw ValidationError(
                "$SHELL is not bash, zsh or fish; name the shell: \(Root._commandName) completion --install SHELL")
        }
        let file = try shell.startupFile(for: Root._commandName)
        let didAppend = try Self.append(shell.startupLine(for: Root._commandName), to: file)
        let sentence =
            didAppend
            ? "Added completion to \(file). It works in every new shell." : "\(file) loads the completion already."
        FileHandles.print(
            format == .json
                ? JSONText.line(Report(shell: shell.rawValue, file: file, changed: didAppend)) : sentence + "\n")
    }

    /// Appends in place instead of replacing the file, because a startup file is often a link into a repository.
    ///
    /// - Returns: False if the file already contains the line.
    private static func append(_ line: String, to path: String) throws -> Bool {
        let text = access(path, F_OK) == 0 ? try TextFile.read(path) : ""
        guard !text.split(whereSeparator: \.isNewline).contains(line[...]) else { return false }
        for slash in path.indices.dropFirst() where path[slash] == "/" && access(String(path[..<slash]), F_OK) != 0 {
            try DurableFile.makeDirectory(String(path[..<slash]))
        }
        let descriptor = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw FileFailure(operation: .open, path: path, errno: errno) }
        defer { close(descriptor) }
        let addition = (text.last?.isNewline == false ? "\n" : "") + line + "\n"
        try writeAll(addition.utf8.span.bytes, to: descriptor, named: path)
        return true
    }
}

enum Shell: String, ExpressibleByArgument, CaseIterable {
    case bash, zsh, fish

    /// Bash splits words at `=`, `:` and `@`, and ArgumentParser's script treats each piece as an argument. This
    /// wrapper rejoins the pieces first.
    private static func bashWrapper(for program: String) -> String {
        #"""
        _\#(program)_whole_words() {
            local rest="${COMP_LINE:0:COMP_POINT}" piece word
            local -a whole=()
            for piece in "${COMP_WORDS[@]:0:COMP_CWORD}"; do
                [[ ${#whole[@]} -eq 0 || "${rest}" == [[:space:]]* ]] && whole+=('')
                whole[${#whole[@]} - 1]+="${piece}"
                rest="${rest#*"${piece}"}"
            done
            [[ ${#whole[@]} -eq 0 || "${rest}" == [[:space:]]* ]] && whole+=('')
            word="${whole[${#whole[@]} - 1]}${rest#"${rest%%[![:space:]]*}"}"
            word="${word#[\'\"]}"
            local kept="${word%"${2}"}"
            word="${word//\\/}"
            whole[${#whole[@]} - 1]="${word}"
            local -a COMP_WORDS=("${whole[@]}")
            local COMP_CWORD=$((${#whole[@]} - 1)) COMP_LINE="${whole[*]}"
            local COMP_POINT=${#COMP_LINE}
            _\#(program) "${1}" "${word}" "${whole[COMP_CWORD - 1]}"
            COMPREPLY=("${COMPREPLY[@]#"${kept//\\/}"}")
        }
        complete -o filenames -F _\#(program)_whole_words \#(program)

        """#
    }

    func script(for root: any ParsableCommand.Type) -> String {
        switch self {
        case .bash: root.completionScript(for: .bash) + "\n\n" + Self.bashWrapper(for: root._commandName)
        case .zsh: root.completionScript(for: .zsh) + "\n"
        case .fish:
            root.completionScript(for: .fish).split(separator: "\n", omittingEmptySubsequences: false).map {
                Self.addingFishGuard($0, for: root._commandName)
            }.joined()
        }
    }

    /// Prepends a cheap test of the command's words to a fish completion rule. Otherwise fish evaluates the condition
    /// of every option of every command, which takes seconds.
    private static func addingFishGuard(_ line: Substring, for program: String) -> String {
        let start = "complete -c '\(program)' "
        let quoted = line.split(separator: "\"", maxSplits: 2)
        guard line.hasPrefix(start + "-n "), quoted.count == 3 else { return line + "\n" }
        let words = quoted[1].split(separator: " ").joined(separator: " +")
        return "\(start)-n 'string match -qr -- \"\(words) \" (commandline -pc)' \(line.dropFirst(start.count))\n"
    }

    /// The line for the startup file. It regenerates the script whenever a shell starts, so that completion stays
    /// current across upgrades.
    func startupLine(for program: String) -> String {
        switch self {
        case .bash: #"if command -v \#(program) >/dev/null; then eval "$(\#(program) completion bash)"; fi"#
        case .zsh:
            "if (( $+commands[\(program)] )); then (( $+functions[compdef] )) || { autoload -Uz compinit && compinit }; "
                + #"eval "$(\#(program) completion zsh)"; fi"#
        case .fish: "\(program) completion fish | source"
        }
    }

    func startupFile(for program: String) throws(CommandFailure) -> String {
        guard let home = EnvironmentVariables.text("HOME") else {
            throw CommandFailure("HOME is not set; set it to your home directory")
        }
        return switch self {
        case .bash: home + "/.bashrc"
        case .zsh: (EnvironmentVariables.text("ZDOTDIR") ?? home) + "/.zshrc"
        case .fish:
            (EnvironmentVariables.text("XDG_CONFIG_HOME") ?? home + "/.config") + "/fish/completions/\(program).fish"
        }
    }
}
