internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

extension APIClient {
    private static let matchingNamesShown: Int64 = 20

    /// Tells on standard error which names a request matches, as far as the caller may see them.
    ///
    /// - Parameter pattern: Nil for a request to be an administrator, about which nothing is printed.
    func printMatchingNames(ofRequest id: String, pattern: String?) async {
        guard let pattern else { return }
        do {
            let answer = try await call("ListRequestableNames", of: "Conclave", isIdempotent: true) { json in
                json.member("RequestId", id)
                json.member("MaxResults", Self.matchingNamesShown)
            }
            Self.printMatches(try answer.successBody(), of: pattern.asOneLine)
        } catch { FileHandles.warn("cannot tell which names match '\(pattern)': \(error)".asOneLine) }
    }

    private static func printMatches(_ page: JSONValue, of pattern: String) {
        let names = page.list("Names").compactMap(\.text).joined(separator: ", ").asOneLine
        if !names.isEmpty {
            FileHandles.printToStandardError(
                "Of the names that you can see, '\(pattern)' matches: \(names)"
                    + (page["NextToken"] == nil ? "" : ", and more"))
        } else if page.isTrue("CanSeeNames") {
            FileHandles.warn("'\(pattern)' matches no name that you can see. Check its spelling.")
        } else {
            FileHandles.printToStandardError(
                "You may not see which names match '\(pattern)', so its spelling is not checked.")
        }
    }
}
