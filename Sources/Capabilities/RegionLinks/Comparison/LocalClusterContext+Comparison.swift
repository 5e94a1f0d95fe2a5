package import Crypto
package import Replicas
internal import State

/// Lets any node have the regions compared by the node that has the delivery session.
extension LocalClusterContext {
    private static let comparisonPollInterval = Duration.milliseconds(50)

    /// - Returns: The request's number.
    package func requestComparison(with region: String, for purpose: ComparisonPurpose, acceptedPlan: Digest? = nil)
        async throws -> UInt64
    {
        let command = ComparisonCommand.request(region: region, purpose, acceptedPlan: acceptedPlan)
        try await handle.proposeAndWait(Command(command)).throwIfRefused()
        return try store.comparisons.record(of: region, for: purpose).request
    }

    /// Requests a new comparison, and waits for its result. The request stays open if there is none.
    ///
    /// - Parameter stallTimeout: How long to wait without any progress.
    /// - Returns: Nil if the region does not answer.
    package func compare(
        with region: String, for purpose: ComparisonPurpose, acceptedPlan: Digest? = nil,
        stallTimeout: Duration = .seconds(10)
    ) async throws -> [Difference]? {
        let request = try await requestComparison(with: region, for: purpose, acceptedPlan: acceptedPlan)
        var progress = (count: UInt64(0), at: runtime.now)
        while runtime.now - progress.at < stallTimeout {
            try await runtime.sleep(for: Self.comparisonPollInterval)
            await handle.waitUntilVisibleOrStalled()
            if let differences = try store.comparisons.differences(from: region, for: purpose, answering: request) {
                return differences
            }
            let count = try store.comparisons.record(of: region, for: purpose).pageCount
            if count != progress.count { progress = (count, runtime.now) }
        }
        return nil
    }
}
