internal import CommandLine
internal import FoundationEssentials
internal import Testing

@testable internal import Kubernetes

private func decode<Value: Decodable>(_ type: Value.Type, _ json: String) throws -> Value {
    try JSONDecoder().decode(type, from: Data(json.utf8))
}

struct ChartPlanTests {
    @Test func onlyTheReleasesPodHostsHaveOrdinals() throws {
        let plan = try ChartPlan(
            #"{"server":"https://api","credentials":"/run","namespace":"n","name":"vault-2","steps":[]}"#)
        #expect(plan.ordinal(ofHost: "vault-2-4.vault-2-nodes") == 4)
        for host in [
            "vault-2-4.example.org", "vault-2-04.vault-2-nodes", "vault-2--1.vault-2-nodes", "vault-4.vault-nodes",
        ] {
            #expect(plan.ordinal(ofHost: host) == nil, "\(host)")
        }
    }

    private func plan(region: String, account: String) throws -> ChartPlan {
        try ChartPlan(
            #"{"server":"s","credentials":"c","namespace":"n","name":"v","steps":[],"region":"\#(region)","account":"\#(account)"}"#
        )
    }

    @Test func mismatchedRegionOrAccountIsReported() throws {
        let given = try plan(region: "eu-west-1", account: "000000000042")
        try given.check(region: "eu-west-1")
        try given.check(accounts: ["000000000007", "000000000042"])
        try plan(region: "eu-west-1", account: "").check(accounts: ["000000000007"])
        let region = #expect(throws: CommandFailure.self) { try given.check(region: "us-east-1") }
        #expect(region?.description.hasPrefix("the cluster's region is us-east-1") == true)
        let account = #expect(throws: CommandFailure.self) { try given.check(accounts: ["000000000007"]) }
        #expect(account?.description.hasSuffix("this one has 000000000007; leave account empty") == true)
    }

    @Test func aPlanWithAMissingMemberIsRefused() {
        #expect(throws: CommandFailure.self) { try ChartPlan(#"{"name":"conclave"}"#) }
    }
}

struct ReleaseRecordTests {
    @Test func publishingTheCAEndsFoundingInOnePatch() throws {
        let annotations =
            #"{"conclave/empty-0":"true","conclave/founding":"allowed","conclave/step-pods":"ab","other":"x"}"#
        let record = try decode(
            ReleaseRecord.self, #"{"metadata":{"resourceVersion":"7","annotations":\#(annotations)}}"#)
        #expect(record.allowsClusterCreation && record.hasReportedEmptyVolume(0) && !record.hasReportedEmptyVolume(1))
        #expect(record.clearingSteps().metadata.annotations == ["conclave/step-pods": nil])
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let patch = String(decoding: try encoder.encode(try #require(record.publishing("PEM"))), as: UTF8.self)
        let metadata = #"{"annotations":{"conclave/empty-0":null,"conclave/founding":null},"resourceVersion":"7"}"#
        #expect(patch == #"{"data":{"ca.pem":"PEM"},"metadata":\#(metadata)}"#)
    }

    @Test func aKnownClusterForbidsFounding() throws {
        let json =
            #"{"metadata":{"resourceVersion":"7","annotations":{"conclave/founding":"allowed"}},"data":{"ca.pem":"PEM"}}"#
        #expect(try !decode(ReleaseRecord.self, json).allowsClusterCreation)
    }

    @Test func theCAIsWrittenOnlyWhenItDiffers() throws {
        let record = try decode(ReleaseRecord.self, #"{"metadata":{"resourceVersion":"7"},"data":{"ca.pem":"PEM"}}"#)
        #expect(record.publishing("PEM") == nil)
        #expect(record.publishing("NEW")?.caCertificate == "NEW")
    }
}

struct ScaleDownTests {
    private func members(_ count: Int, down: Set<Int> = []) -> [ScaleDown.Member] {
        (0..<count).map { ScaleDown.Member(id: UInt64($0 + 1), ordinal: $0, isServing: !down.contains($0)) }
    }

    @Test(arguments: [(3, "3", 3), (1, "3", nil), (5, "3", nil), (0, "0", nil)] as [(Int, String, Int?)])
    func onlyTheChartSetsTheCount(replicas: Int, annotation: String, count: Int?) throws {
        let json =
            #"{"metadata":{"annotations":{"conclave/nodes":"\#(annotation)"}},"spec":{"replicas":\#(replicas),"template":{"metadata":{}}}}"#
        #expect(try decode(StatefulSet.self, json).nodeCount == count)
    }

    @Test func removesDownNodesFirstAndTheLeaderLast() throws {
        #expect(try ScaleDown.nextToRemove(of: members(5, down: [4]), nodeCount: 3, leader: 1) == 5)
        #expect(try ScaleDown.nextToRemove(of: members(5), nodeCount: 3, leader: 4) == 5)
        #expect(try ScaleDown.nextToRemove(of: members(4), nodeCount: 3, leader: 4) == 4)
        #expect(try ScaleDown.nextToRemove(of: members(3), nodeCount: 3, leader: 1) == nil)
    }

    @Test func keepsNodesOutsideTheRelease() throws {
        let outside = ScaleDown.Member(id: 9, ordinal: nil, isServing: true)
        #expect(try ScaleDown.nextToRemove(of: members(3) + [outside], nodeCount: 3, leader: 1) == nil)
    }

    @Test func removesANodeOnlyIfTheRestHaveAQuorum() throws {
        #expect(try ScaleDown.nextToRemove(of: members(5, down: [0]), nodeCount: 3, leader: 3) == 4)
        #expect(throws: CommandFailure.self) {
            try ScaleDown.nextToRemove(of: members(5, down: [0, 1]), nodeCount: 3, leader: 3)
        }
    }
}
