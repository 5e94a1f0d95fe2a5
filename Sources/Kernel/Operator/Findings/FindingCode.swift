/// The code of a ``Finding``, with its entry in docs/reference/findings.md. Each capability lists its codes in
/// ``Capability/findingCodes``.
///
/// Scripts and alerts rely on the raw values, so a released one never changes.
package protocol FindingCode: RawRepresentable<String>, CaseIterable, Sendable {
    /// The heading under which the page lists these codes.
    static var topic: String { get }
    var entry: FindingEntry { get }
}

/// What the manual says about a ``FindingCode``. The texts are Markdown, with links from the repository's root.
package struct FindingEntry: Encodable, Sendable {
    /// The severity of the code's findings, unless one overrides it.
    package let severity: Finding.Severity
    let meaning: String
    let fix: String

    package init(_ severity: Finding.Severity, meaning: String, fix: String) {
        self.severity = severity
        self.meaning = meaning
        self.fix = fix
    }
}
