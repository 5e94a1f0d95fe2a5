/// Looks up what the code of a finding declares in its ``FindingEntry``.
///
/// A node of another release may report a code that this one lacks. Such a code gets the cautious answer.
package struct FindingCatalog: Sendable {
    private let entries: [String: FindingEntry]

    package init(_ codes: [any FindingCode]) {
        entries = Dictionary(codes.map { ($0.rawValue, $0.entry) }) { first, _ in first }
    }

    func fixTouchesProduction(_ finding: Finding) -> Bool { entries[finding.code]?.fixTouches != .thisCluster }

    func family(of finding: Finding) -> String? { entries[finding.code]?.family }

    package func concernsStandby(_ finding: Finding) -> Bool { entries[finding.code]?.concernsStandby ?? true }
}
