internal import Encodings
internal import Operator
internal import State

extension ProviderRecord {
    /// The number of refresh intervals without a successful fetch after which the keys are stale.
    private static let staleIntervalCount: Int64 = 3

    /// Whether a refresh is due. That includes the case where a wrong clock dated the last fetch in the future.
    func isRefreshDue(at now: Timestamp) -> Bool {
        guard let fetchedAt, failure == nil else { return true }
        return abs(now.millisecondsSince1970 - fetchedAt.millisecondsSince1970) >= refreshSeconds * 1_000
    }

    func isStale(at now: Timestamp) -> Bool { staleSince.map { $0 <= now } ?? true }

    private var staleSince: Timestamp? {
        fetchedAt?.adding(milliseconds: Self.staleIntervalCount * refreshSeconds * 1_000)
    }

    func finding(at now: Timestamp) -> Finding? {
        guard isStale(at: now) else { return nil }
        let effect =
            if let fetchedAt {
                "The keys of \(issuer) were last fetched at \(UTCTime(millisecondsSince1970: fetchedAt.millisecondsSince1970).text). "
                    + "Tokens under a new key may be refused, and a key that the provider has withdrawn still works."
            } else {
                "The keys of \(issuer) have never been fetched, so its tokens are refused."
            }
        return Finding(
            ProvidersFindingCode.providerKeysStale, subject: issuer,
            text: effect + (failure.map { " The last attempt failed: \($0)." } ?? ""),
            advice:
                "Fix the cause, then run 'conclave operator provider refresh' with this issuer. If it is no longer in use: 'conclave operator provider remove'.",
            since: staleSince, gracePeriod: fetchedAt == nil ? .seconds(15) : .zero)
    }
}
