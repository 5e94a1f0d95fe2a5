internal import AWSClient
internal import Encodings
internal import HTTPClient

/// Suggestions for a name that was mistyped. They come from the search, so they name only secrets that the caller may
/// describe.
extension APIClient {
    private static let suggestionsMax = 3
    private static let pagesPerHalfMax = 5

    /// Returns a hint such as "Did you mean 'prod/db'?" for a name that was not found or was denied. Returns nil if no
    /// name is similar, or if the name itself exists.
    package func suggestion(for name: String) async -> String? {
        guard !name.hasPrefix("arn:"), let names = try? await candidates(for: name), !names.contains(name) else {
            return nil
        }
        var matches = Spelling.nearest(to: name, among: names)
        // The user may have omitted the folder.
        if matches.isEmpty { matches = names.filter { $0.lowercased().hasSuffix("/" + name.lowercased()) }.sorted() }
        guard !matches.isEmpty else { return nil }
        return "Did you mean \(matches.prefix(Self.suggestionsMax).map { "'\($0)'" }.joined(separator: " or "))?"
    }

    /// Returns all names if they fit on one page. Otherwise adds the names that contain either half of `name`, since a
    /// single typo leaves one half intact.
    private func candidates(for name: String) async throws(ClientFailure) -> Set<String> {
        let firstPage = try await search(SecretSearch(), pagesMax: 1)
        var names = Set(firstPage.names)
        guard !firstPage.isComplete else { return names }
        // The character in the middle is in neither half, because it may have been swapped with a neighbour.
        for half in [name.prefix(name.count / 2), name.dropFirst(name.count / 2 + 1)] where !half.isEmpty {
            names.formUnion(try await search(SecretSearch(text: String(half)), pagesMax: Self.pagesPerHalfMax).names)
        }
        return names
    }
}
