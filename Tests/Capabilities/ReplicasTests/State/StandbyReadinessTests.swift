import ByteCodec
import Crypto
import Operator
import Testing

@testable import Standby
@testable import Replicas
@testable import State

@Suite("The check of a standby region")
struct StandbyReadinessTests {
    private static let rules = [StandbyRule(account: nil, prefix: "prod/")]

    private func comparison(
        changing change: (inout StandbyComparison.Side, inout StandbyComparison.Side) -> Void = { _, _ in }
    ) -> StandbyComparison {
        var facts = RegionFacts(features: RegionFeatures(forwardsAuditTrail: true), sharesAccounts: true)
        facts.supportsFailoverByName = true
        var standby = StandbyComparison.Side(region: "b", facts: facts)
        facts.primary = RegionFacts.Primary(
            rulesDigest: KeyReport.digest(of: Self.rules).hex, isBackfilling: false, pendingChanges: 0, lagSeconds: 0,
            uncovered: RegionFacts.Uncovered(), rotatingAccounts: [])
        var primary = StandbyComparison.Side(region: "a", facts: facts)
        change(&primary, &standby)
        return StandbyComparison(primary: primary, standby: standby, rules: Self.rules, localRegion: "b")
    }

    @Test("stored facts without a certificate and keys are reported as unchecked")
    func oldFacts() {
        let report = comparison { primary, _ in primary.facts?.supportsFailoverByName = nil }.report
        #expect(report.warnings.map(\.code) == ["standby-certificate-unchecked"])
    }

    @Test("missing, stale or outdated facts never mean ready")
    func unknownFacts() {
        #expect(comparison().report.isReady)
        let comparisons = [
            comparison { primary, _ in primary.facts = nil },
            comparison { primary, _ in primary.isStale = true },
            comparison { primary, _ in primary.facts?.primary?.rulesDigest = "other" },
            comparison { _, standby in standby.facts = RegionFacts(json: Array("{}".utf8)) },
            comparison { _, standby in standby.isStale = true },
        ]
        for report in comparisons.map(\.report) {
            #expect(!report.isReady)
            #expect(report.items.map(\.code) == ["standby-unknown"])
        }
    }

    @Test("rules in both directions give the same fixes for unshared accounts", arguments: [nil, "a", "b"])
    func unsharedAccounts(homeOfB: String?) {
        let sides = comparison { a, b in
            a.facts?.sharesAccounts = false
            b.facts?.sharesAccounts = homeOfB != nil
            b.facts?.accountsHome = homeOfB
        }
        let fixes = [(sides.primary, sides.standby), (sides.standby, sides.primary)].map { primary, standby in
            var comparison = StandbyComparison(primary: primary, standby: standby, rules: Self.rules, localRegion: "a")
            comparison.hasReverseRules = true
            return Set(comparison.findings.filter { $0.code == "standby-accounts-not-shared" }.map(\.advice))
        }
        #expect(fixes[0] == fixes[1])
        #expect(fixes[0].contains { $0.contains(homeOfB == "b" ? "follow b" : "share b") })
    }

    @Test("of two homes, the fix keeps that of the later takeover", arguments: [nil, UInt32(1), 3])
    func twoHomes(epochOfA: UInt32?) {
        let findings = comparison { a, b in
            a.facts?.accountsHome = "a"
            a.facts?.accountsEpoch = epochOfA
            b.facts?.sharesAccounts = false
            b.facts?.accountsHome = "b"
            b.facts?.accountsEpoch = 2
        }.findings
        #expect(findings.contains { $0.advice.contains(epochOfA == 1 ? "share a" : "follow a") })
    }

    @Test("a standby that the last attempt did not reach is not ready, but that of a lost primary is")
    func contactFailure() {
        var inStandby = comparison()
        inStandby.contactFailure = "does not answer"
        #expect(inStandby.report.isReady)
        var inPrimary = StandbyComparison(
            primary: inStandby.primary, standby: inStandby.standby, rules: Self.rules, localRegion: "a")
        inPrimary.contactFailure = "does not answer"
        #expect(!inPrimary.report.isReady)
        #expect(inPrimary.report.items.map(\.code) == ["region-unreachable"])
    }

    @Test("a running backfill or an omitted finding means not ready")
    func incomplete() {
        let report = comparison { primary, _ in primary.facts?.primary?.isBackfilling = true }.report
        #expect(!report.isReady)
        #expect(report.items.map(\.code) == ["standby-backfill-running"])
        let truncated = comparison { primary, _ in primary.facts?.omittedFindingCount = 1 }
        #expect(!truncated.report.isReady)
    }

    @Test(
        "only the names that can move are compared",
        arguments: [
            ("S.example.org node", "s.example.org", nil), ("s.example.org", "*.example.org", nil),
            ("node", "node", nil), ("s.eu.example.org", "*.example.org", .nameMissing),
            ("*.example.org", "s.example.org", .nameMissing), ("proxy", "other", .nameMissing),
            ("192.0.2.1", "192.0.2.2", .nameMissing), ("node localhost 127.0.0.1", "localhost", .noPublicName),
            ("c c.ns c.ns.svc c.ns.svc.cluster.local", "c c.ns c.ns.svc", .noPublicName),
        ] as [(String, String, StandbyWarning?)])
    func publicNames(ofPrimary: String, ofStandby: String, expected: StandbyWarning?) {
        #expect(warnings(certificate(ofPrimary), certificate(ofStandby)) == [expected?.rawValue].compactMap { $0 })
    }

    @Test("a certificate from another kind of issuer, or from an expired CA, is a warning")
    func issuers() {
        let (usual, own, expired) = (certificate("s"), certificate("s", isOwn: true), certificate("s", isValid: false))
        for (primary, standby) in [(usual, own), (own, usual), (usual, expired)] {
            #expect(warnings(primary, standby) == ["standby-certificate-untrusted"])
        }
        #expect(warnings(own, certificate("s", isOwn: true, isValid: false)).isEmpty)
    }

    private func certificate(_ hosts: String, isOwn: Bool = false, isValid: Bool = true) -> CertificateFacts {
        CertificateFacts(
            hosts: hosts.split(separator: " ").map(String.init), nodeHosts: [["node", "proxy"], ["proxy"]],
            isFromClusterAuthority: !isOwn, isAuthorityValid: isValid)
    }

    private func warnings(_ ofPrimary: CertificateFacts, _ ofStandby: CertificateFacts) -> [String] {
        let sides = comparison { primary, standby in
            primary.facts?.certificate = ofPrimary
            standby.facts?.certificate = ofStandby
        }
        #expect(sides.report.isReady && sides.findings.isEmpty)
        return sides.clientWarnings.map(\.code)
    }

    @Test("facts that are too large lose findings, and count them")
    func sizeLimit() throws {
        let text = String(repeating: "x", count: RegionFacts.byteCountMax / 2)
        let item = StandbyReport.Item(region: "a", code: "c", severity: .warning, subject: "s", text: text, advice: "")
        let facts = try #require(RegionFacts(json: RegionFacts(findings: [item, item, item]).encode()))
        #expect(facts.findings == [item])
        #expect(facts.omittedFindingCount == 2)
    }

    @Test("the command, the row and the JSON keep their bytes")
    func formats() throws {
        let command = ReadinessCommand(region: "r", session: 7, json: [0x7B, 0x7D])
        var bytes: [UInt8] = []
        command.write(to: &bytes)
        #expect(bytes == [41, 1, 0x72, 1, 0, 0, 0, 0, 0, 0, 0, 7, 2, 0x7B, 0x7D])
        let decoded = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            try ReadinessCommand(tag: Int(try reader.number(UInt8.self)), from: &reader)
        }
        #expect(decoded == command)

        var row: [UInt8] = []
        StoredFacts(storedAt: Timestamp(millisecondsSince1970: 5), json: command.json).write(to: &row)
        #expect(row == [1, 0, 0, 0, 0, 0, 0, 0, 5, 2, 0x7B, 0x7D])

        let json =
            #"{"accounts_with_runner":[],"features":{"forwards_audit_trail":false,"has_backup_schedule":false,"#
            + #""provider_issuers":[]},"findings":[],"omitted_finding_count":0,"shares_accounts":false}"#
        #expect(RegionFacts().encode() == Array(json.utf8))
    }
}
