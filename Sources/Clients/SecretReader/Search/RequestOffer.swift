internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// What a person can request among the secrets that a search has left out.
package struct RequestOffer: Sendable {
    private static let patternsShown = 5

    /// The names that grants show, sorted.
    package fileprivate(set) var names: [String] = []
    package fileprivate(set) var patterns: [String] = []

    /// A sentence with the commands that request the patterns; nil if there are none.
    package var advice: String? {
        guard !patterns.isEmpty else { return nil }
        let commands = patterns.prefix(Self.patternsShown).map {
            "conclave access request '\($0.asOneLine)' --reason TEXT"
        }
        return "You can request access: " + commands.joined(separator: ", or ")
            + (patterns.count > Self.patternsShown ? "; 'conclave whoami' shows more" : "")
    }

    /// A warning for a command that works on only the readable part of a folder; nil if nothing can be requested.
    package var omissionWarning: String? {
        let omission = names.first.map { ", such as '\($0.asOneLine)', are" } ?? " may be"
        return advice.map { "secrets on request\(omission) left out. \($0)" }
    }

    /// A wildcard can stand for any text, so this prefers the patterns that contain the text or begin like it. If there
    /// are none, a text with a slash is taken for another folder.
    fileprivate mutating func keepPatterns(relatedTo text: String) {
        let related = patterns.filter {
            $0.lowercased().firstRange(of: text) != nil || text.hasPrefix($0.lowercased().prefix { !"*?".contains($0) })
        }
        patterns = related.isEmpty && !text.contains("/") ? patterns.filter { $0.contains("*") } : related
    }
}

extension APIClient {
    /// Asks what the caller can request beyond the results of a search. Makes no call unless the results say that the
    /// caller has a grant on request. The offer is only a hint, so a failure is reported as a warning.
    package func requestOffer(for search: SecretSearch, beyond results: SecretSearch.Results, pagesMax: Int = 1) async
        -> RequestOffer
    {
        var offer = RequestOffer()
        guard results.canRequestAccess else { return offer }
        var token: String?
        do {
            for _ in 0..<pagesMax {
                let members = ["Prefix": search.prefix, "Text": search.text, "NextToken": token]
                let page = try await callConclave("ListRequestableNames", members)
                offer.names += page.list("Names").compactMap(\.text)
                offer.patterns = page.list("Patterns").compactMap(\.text)
                token = page["NextToken"]?.text
                if token == nil { break }
            }
        } catch { FileHandles.warn("cannot tell what you can request: \(error)") }
        if !search.text.isEmpty { offer.keepPatterns(relatedTo: search.text.lowercased()) }
        return offer
    }
}
