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
        let text: String
        do {
            let answer = try await call("ListRequestableNames", of: "Conclave", isIdempotent: true) { json in
                json.member("RequestId", id)
                json.member("MaxResults", Self.matchingNamesShown)
            }
            text = Self.describeMatches(try answer.successBody(), of: pattern)
        } catch { text = "Warning: cannot tell which names match '\(pattern)': \(error)" }
        FileHandles.printToStandardError(text.asOneLine)
    }

    private static func describeMatches(_ page: JSONValue, of pattern: String) -> String {
        let names = page.list("Names").compactMap(\.text)
        guard names.isEmpty else {
            return "Of the names that you can see, '\(pattern)' matches: " + names.joined(separator: ", ")
                + (page["NextToken"] == nil ? "" : ", and more")
        }
        return page.isTrue("CanSeeNames")
            ? "Warning: '\(pattern)' matches no name that you can see. Check its spelling."
            : "You may not see which names match '\(pattern)', so its spelling is not checked."
    }
}
