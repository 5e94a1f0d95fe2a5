internal import Replicas
internal import State

extension SwitchOverQueries {
    /// Keeps a switch-over from stopping writes until the verification that it has requested finds the regions equal.
    package func comparisonBlocker(ofSwitchOverTo target: String) throws -> SwitchOverBlocker? {
        let record = try store.comparisons.record(of: target, for: .verification)
        guard !record.isOpen else {
            let progress = record.pageCount > 0 ? " (page \(record.pageCount))" : ""
            return .waiting(for: "the comparison with region \(target)\(progress)")
        }
        guard try !store.comparisons.firstUnrepairedDifferences(from: target).allSatisfy(\.isOrphan) else { return nil }
        return SwitchOverBlocker(text: "region \(target) differs from this one; run: conclave region compare \(target)")
    }
}
