import Testing

@testable import Operator
@testable import conclave

struct FindingCodeTests {
    @Test func `no two findings share a code`() {
        let codes = Conclave.findingCodes.map { $0.rawValue }
        #expect(codes.contains("no-majority") && codes.contains("standby-unknown"))
        #expect(Set(codes).count == codes.count)
    }

    @Test func `a finding has the severity of its code, unless it overrides it`() {
        let usual = Finding(ClusterFindingCode.upgradeHeld, text: "", advice: "")
        #expect(usual.code == "upgrade-held" && usual.severity == .warning)
        #expect(Finding(ClusterFindingCode.upgradeHeld, severity: .advice, text: "", advice: "").severity == .advice)
    }
}
