internal import Crypto
internal import Encodings
package import State

/// Reports the end of the cluster's certificate authority (CA).
extension ClusterRecord {
    /// A year, since every client needs the next CA.
    private static let warningSeconds: Int64 = 365 * 86_400
    private static let criticalSeconds: Int64 = 30 * 86_400

    /// The end of the signing CA, in seconds since 1970.
    package func authorityNotAfter() throws -> Int64 { try Certificate(pem: authorityPEM).notAfter }

    func authorityFindings(at now: Timestamp, hasClockJumped: Bool) throws -> [Finding] {
        let authority = try Certificate(pem: authorityPEM)
        let seconds = now.millisecondsSince1970 / 1_000
        let secondsLeft = authority.notAfter - seconds
        guard secondsLeft <= Self.warningSeconds || seconds < authority.notBefore else { return [] }
        func text(_ seconds: Int64) -> String { UTCTime(millisecondsSince1970: seconds * 1_000).text }
        let stopgap = "Clients that trust it connect only with a fresh copy, which 'conclave cluster authority' prints."
        let problem =
            if seconds < authority.notBefore {
                "is not valid before \(text(authority.notBefore)), so a clock is or was wrong. \(stopgap)"
            } else if secondsLeft <= 0 {
                "expired at \(text(authority.notAfter)). \(stopgap)"
            } else {
                "expires at \(text(authority.notAfter)). Clients that trust only it cannot connect after that."
            }
        let command = "conclave operator rotate-authority --data-dir DIRECTORY"
        let advice =
            rotation == nil
            ? command
            : "Give the new CA bundle to every client and new tokens to applications, and then run: \(command) --finish"
        return [
            Finding(
                ClusterFindingCode.authorityExpiring, severity: secondsLeft <= Self.criticalSeconds ? .critical : nil,
                text: "The cluster's certificate authority \(problem)",
                advice: hasClockJumped ? "Check the clocks first. If they are right: \(advice)" : advice)
        ]
    }
}
