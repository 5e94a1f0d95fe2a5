import State
import Testing

@testable import Operator
@testable import conclave

struct CopyAdviceTests {
    /// The codes, by prefix, whose fix changes only the cluster that reports them. The backup findings need a schedule,
    /// which a copy has only if its operator has set one.
    private static let localPrefixes = [
        "no-", "caller-", "connections-", "clock-wrong", "clocks-", "key-rotation-", "authority-rotation-unfinished",
        "upgrade-",
        "cluster-", "node-", "log-", "check-", "task-", "disk-", "api-", "state-", "file-", "snapshot-", "audit-",
        "provider-", "sign-in-", "role-", "deny-", "seal-", "secret-", "expiry-", "parameter-", "account-", "backup-",
        "chart-", "notification", "proxy-", "authority-expiring",
    ]
    private static let resumeAdvice =
        "In a rehearsal, nothing. If the original is gone for good: conclave operator resume --data-dir DIRECTORY"

    private func advice(for code: String, as role: ClusterTimeline.Role) -> String? {
        var facts = ClusterPermissions.Facts()
        facts.role = role
        return [Finding(existingCode: code, severity: .warning, text: "", advice: "usual")].withSafeAdvice(
            for: ClusterPermissions(facts)
        ).first?
        .advice
    }

    @Test func `every fix is local or replaced in an inactive cluster`() {
        for entry in Conclave.findingCodes {
            let code = entry.rawValue
            let namesSharedCommand = ["conclave region", "conclave rotation", "--every"].contains {
                entry.entry.fix.contains($0)
            }
            let isLocal = Self.localPrefixes.contains { code.hasPrefix($0) } && !namesSharedCommand
            #expect(advice(for: code, as: .original) == "usual" && advice(for: code, as: .successor) == "usual")
            #expect(
                advice(for: code, as: .copy) == (isLocal ? "usual" : Self.resumeAdvice),
                "\(code)")
            #expect(advice(for: code, as: .superseded) == (isLocal ? "usual" : nil), "\(code)")
        }
    }
}
