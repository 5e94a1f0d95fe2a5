import State
import Testing

@testable import Operator
@testable import conclave

struct CopyAdviceTests {
    private static let catalog = FindingCatalog(Conclave.findingCodes)
    private static let resumeAdvice =
        "In a rehearsal, nothing. If the original is gone for good: conclave operator resume --data-dir DIRECTORY"

    private func advice(for code: String, as role: ClusterTimeline.Role) -> String? {
        var facts = ClusterPermissions.Facts()
        facts.role = role
        return [Finding(existingCode: code, severity: .warning, text: "", advice: "usual")].withSafeAdvice(
            for: ClusterPermissions(facts), catalog: Self.catalog
        ).first?
        .advice
    }

    @Test func `every fix is local or replaced in an inactive cluster`() {
        for entry in Conclave.findingCodes {
            let code = entry.rawValue
            let namesSharedCommand = ["conclave region", "conclave rotation", "--every"].contains {
                entry.entry.fix.contains($0)
            }
            let isLocal = entry.entry.fixTouches == .thisCluster
            #expect(!(isLocal && namesSharedCommand), "\(code)")
            #expect(advice(for: code, as: .original) == "usual" && advice(for: code, as: .successor) == "usual")
            #expect(
                advice(for: code, as: .copy) == (isLocal ? "usual" : Self.resumeAdvice),
                "\(code)")
            #expect(advice(for: code, as: .superseded) == (isLocal ? "usual" : nil), "\(code)")
        }
    }
}
