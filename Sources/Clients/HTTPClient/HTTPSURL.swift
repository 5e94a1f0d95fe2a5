internal import CommandLine

/// An HTTPS URL, split into endpoint and request target.
package struct HTTPSURL: Sendable {
    package let endpoint: APIEndpoint
    /// Path and query.
    package let target: String

    /// Returns nil unless `text` has the form `https://HOST[:PORT][/PATH][?QUERY]`.
    package init?(_ text: String) {
        let end = text.dropFirst("https://".count).firstIndex { $0 == "/" || $0 == "?" } ?? text.endIndex
        guard text.isVisibleASCII, !text.contains("#"), let endpoint = try? APIEndpoint.parse(String(text[..<end]))
        else { return nil }
        self.endpoint = endpoint
        target = (text[end...].hasPrefix("/") ? "" : "/") + text[end...]
    }
}
