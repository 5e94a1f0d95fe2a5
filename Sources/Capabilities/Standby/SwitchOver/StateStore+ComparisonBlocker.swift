internal import Replicas
package import State

extension StateStore {
    /// Keeps a switch-over from stopping writes until the verification that it has requested finds the regions equal.
    package func comparisonBlocker(ofSwitchOverTo target: String) throws -> SwitchOverBlocker? {
        guard try canCompare(with: target) else { return nil }
        let record = try comparisonRecord(of: target, for: .verification)
        guard !record.isOpen else {
            let progress = record.pageCount > 0 ? " (page \(record.pageCount))" : ""
            return .waiting(for: "the comparison with region \(target)\(progress)")
        }
        guard try !firstUnrepairedDifferences(from: target).allSatisfy(\.isOrphan) else { return nil }
        return SwitchOverBlocker(text: "region \(target) differs from this one; run: conclave region compare \(target)")
    }
}
