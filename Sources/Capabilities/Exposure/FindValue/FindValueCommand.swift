internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Operator
internal import SecretReader

/// `conclave operator find-value`
struct FindValueCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "find-value",
        abstract: "Find the secrets and parameters that hold a leaked value.",
        discussion: """
            Reads the value from standard input, or asks for it without showing it. Searches every version in all \
            accounts of this region, including JSON members and longer texts such as connection URLs. The search does \
            not count as a read, and its audit record does not contain the value.

            The exit status is 0 if the value was found, 1 if it was not, and 2 if the search failed or was incomplete.

            Example:
              conclave operator find-value < leaked.txt
            """)

    private static let notFound = ExitCode(1)
    private static let failed = ExitCode(2)

    @OptionGroup var node: LocalNodeOptions
    /// Catches a value on the command line, which the parser's own error would print.
    @Argument(help: .private) var arguments: [String] = []

    func validate() throws {
        guard arguments.isEmpty else {
            throw ValidationError("give the value on standard input; an argument stays in the shell's history")
        }
    }

    func run() throws {
        let result: ValueSearchResult
        do {
            let directory = try DataDirectory(flag: node.dataDir)
            let value =
                isatty(STDIN_FILENO) == 1
                ? try HiddenPrompt.ask("Value to find (hidden): ")
                : try ValueInput.read(STDIN_FILENO, named: "standard input")
            result = try Self.search(for: value, on: AdminClient(directory: directory))
        } catch {
            FileHandles.printError(error)
            throw Self.failed
        }
        let warnings = result.notSearched.map { "did not search \($0.subject): \($0.reason)." }
        try CommandReport(result, verbatim: ColouredText(Self.text(of: result)), warnings: warnings).print(
            as: node.format)
        guard result.notSearched.isEmpty else { throw Self.failed }
        if result.matches.isEmpty { throw Self.notFound }
    }

    private static func search(for value: SecretBytes, on node: AdminClient) throws -> ValueSearchResult {
        let progress = ProgressLine("Searching")
        defer { progress.end() }
        var result = ValueSearchResult()
        var line: [UInt8] = []
        try node.sendRequest(FindValueRequest(value: value.withUnsafeBytes { Data($0) })) { chunk in
            for byte in chunk {
                line.append(byte)
                guard byte == UInt8(ascii: "\n") else { continue }
                let part = try JSONText.value(ValueSearchResult.self, from: SecretBytes(copying: line.span.bytes))
                line = []
                result.matches += part.matches
                result.notSearched += part.notSearched
                result.searchedVersions += part.searchedVersions
                result.otherRegions = part.otherRegions
                result.coverage = part.coverage
                progress.update("Searched \(result.searchedVersions) versions")
            }
        }
        guard result.otherRegions != nil else {
            throw CommandFailure("the node ended the search early; look at its log")
        }
        return result
    }

    private static func text(of result: ValueSearchResult) -> String {
        let rows = result.matches.map {
            [
                $0.account, $0.name, $0.member ?? "-", $0.match.rawValue, $0.version, $0.isCurrent ? "yes" : "no",
                ($0.labels.filter { $0 != "AWSCURRENT" }
                    + [$0.note, $0.loginWorks.map { _ in "login still works" }].compactMap { $0 }).joined(
                        separator: ", "),
            ]
        }
        var text =
            rows.isEmpty
            ? "The value was not found. "
            : TextTable.text(["ACCOUNT", "NAME", "MEMBER", "MATCH", "VERSION", "CURRENT", "NOTE"], rows)
        text += "Searched \(result.searchedVersions.counted("version")).\n"
        if result.matches.contains(where: { $0.isCurrent || $0.loginWorks == true }) {
            text += "If a secret has a rotation, 'conclave secret rotate NAME --end-previous' ends the leaked value.\n"
        } else {
            text += (result.coverage ?? []).map { $0 + "\n" }.joined()
            text += "If the input is a whole URL or file, also search for the password alone.\n"
        }
        if let regions = result.otherRegions, !regions.isEmpty {
            text +=
                "Each region has its own values. Repeat this command on a node of: \(regions.joined(separator: ", "))\n"
        }
        return text
    }
}
