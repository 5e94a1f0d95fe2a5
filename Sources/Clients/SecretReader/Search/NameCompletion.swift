internal import AWSClient
internal import AgentConfig
package import ArgumentParser
internal import Glibc

extension CompletionKind {
    /// Completes a secret's name or a name prefix.
    package static var secretName: CompletionKind { NameCompletion().kind }
    /// Like ``secretName``, but includes secrets that are scheduled for deletion.
    package static var secretNameWithDeleted: CompletionKind { NameCompletion(includesDeleted: true).kind }
    /// Completes the name in `VARIABLE=NAME`.
    package static var secretAssignment: CompletionKind { NameCompletion(isAssignment: true).kind }
}

/// Completes a name one folder at a time, as shells complete paths. On any error it silently returns no completions.
private struct NameCompletion: Sendable {
    /// Kept short, since the shell blocks input while it waits.
    private static let timeout = Duration.seconds(3)
    private static let pagesMax = 10

    var includesDeleted = false
    var isAssignment = false

    var kind: CompletionKind {
        // In zsh, ArgumentParser truncates the prefix of a word that starts with a quote, so use the whole word.
        .custom { words, wordIndex, _ async in
            let currentWord = words.indices.contains(wordIndex) ? words[wordIndex] : ""
            let watchdog = Task {
                try await Task.sleep(for: Self.timeout)
                _exit(0)
            }
            defer { watchdog.cancel() }
            return (try? await completions(for: String(currentWord.filter { !"'\"\\".contains($0) }), in: words)) ?? []
        }
    }

    private func completions(for currentWord: String, in words: [String]) async throws -> [String] {
        var assignmentPrefix = ""
        if isAssignment {
            guard let equals = currentWord.firstIndex(of: "=") else { return [] }
            assignmentPrefix = String(currentWord[...equals])
        }
        var search = SecretSearch(
            prefix: String(currentWord.dropFirst(assignmentPrefix.count)), includesDeleted: includesDeleted)
        search.groupsByFolder = true
        let client = try APIClient(
            try IdentityOptions.parse(Self.identityFlags(in: words)).settingsSource(isQuiet: true))
        var results = try await client.search(search, pagesMax: Self.pagesMax)
        // The shell appends a space after a single completion, so replace a lone folder with its contents.
        while results.secrets.isEmpty, results.folders.count == 1, results.folders[0].count > search.prefix.count {
            search.prefix = results.folders[0]
            results = try await client.search(search, pagesMax: Self.pagesMax)
        }
        // The shell inserts the completions' common prefix, which must not exclude names that a truncated search left
        // out.
        let candidates = results.folders + results.names + (results.isComplete ? [] : [search.prefix])
        // Bash expands completions, so drop any with special characters.
        return candidates.map { assignmentPrefix + $0 }.filter(\.hasOnlySecretNameCharacters)
    }

    /// Extracts the flags that select the cluster and the credentials from a command line.
    private static func identityFlags(in words: [String]) -> [String] {
        let flags = (SettingNames.aws + ["config"]).map { "--" + $0 }
        return zip(words, words.dropFirst() + [""]).prefix { $0.0 != "--" }.flatMap { word, next in
            flags.contains(word) ? [word, next] : flags.contains { word.hasPrefix($0 + "=") } ? [word] : []
        }
    }
}
