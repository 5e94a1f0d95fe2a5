/// The code of a ``Finding``, with its entry in docs/reference/findings.md. Each capability lists its codes in
/// ``Capability/findingCodes``.
///
/// Scripts and alerts rely on the raw values, so a released one never changes.
package protocol FindingCode: RawRepresentable<String>, CaseIterable, Sendable {
    /// The heading under which the page lists these codes.
    static var topic: String { get }
    var entry: FindingEntry { get }
}

/// What a ``FindingCode`` declares about its findings. The texts are the manual's: Markdown, with links from the
/// repository's root.
package struct FindingEntry: Encodable, Sendable {
    /// What the usual fix of a finding acts on.
    package enum FixTarget: String, Encodable, Sendable {
        /// Only the cluster that reports the finding, so the fix is harmless in a rehearsal.
        case thisCluster
        /// Something that a restored copy shares with its original: other regions, the databases and other sources of
        /// values, or the backup. A copy, a reverted and a superseded cluster never advise such a fix.
        case production
    }

    /// The severity of the code's findings, unless one overrides it.
    package let severity: Finding.Severity
    let fixTouches: FixTarget
    /// Whether `conclave region standby check` lists the finding: it endangers a takeover, or means that findings
    /// which do may be missing.
    let concernsStandby: Bool
    /// Names a set of codes that are parts of one job. Text shows their findings about one subject together.
    let family: String?
    let meaning: String
    let fix: String

    package init(
        _ severity: Finding.Severity, fixTouches: FixTarget, concernsStandby: Bool, family: String? = nil,
        meaning: String, fix: String
    ) {
        self.severity = severity
        self.fixTouches = fixTouches
        self.concernsStandby = concernsStandby
        self.family = family
        self.meaning = meaning
        self.fix = fix
    }
}
