import Foundation
import Testing

@testable import Regions
@testable import Audit
@testable import Backups
@testable import Explain
@testable import IAM
@testable import Kubernetes
@testable import Operator
@testable import Recovery
@testable import Replicas
@testable import Rotation
@testable import Seals

/// The CLI and nodes of different releases must stay compatible. The examples are the request lines of release 0.9.
struct AdminRequestTests {
    private static let types: [any AdminRequest.Type] = [
        ClusterRequest.self, AccountRequest.self, ProviderRequest.self, AccessQuery.self, SealRequest.self,
        RotationRequest.self,
        RegionRequest.self, AuditRequest.self, BackupRequest.self, RestoreRequest.self, PodsRequest.self,
        BackupReadRequest.self, DrainRequest.self,
    ]

    private static let examples: [(any AdminRequest, String)] = [
        (ClusterRequest.status, #"{"status":{}}"#),
        (ClusterRequest.createToken(validSeconds: 60), #"{"createToken":{"validSeconds":60}}"#),
        (PodsRequest.distrust, #"{"pods":{"_0":{"distrust":{}}}}"#),
        (ClusterRequest.removeNode(3), #"{"removeNode":{"_0":3}}"#),
        (ClusterRequest.transferLeadership(to: nil), #"{"transferLeadership":{}}"#),
        (ClusterRequest.snapshot(isLocal: true), #"{"snapshot":{"isLocal":true}}"#),
        (ClusterRequest.holdUpgrade(false), #"{"holdUpgrade":{"_0":false}}"#),
        (ClusterRequest.rotateKeysAndEndSessions, #"{"rotateKeysAndEndSessions":{}}"#),
        (ClusterRequest.rotateAuthority(finishing: true), #"{"rotateAuthority":{"finishing":true}}"#),
        (AccountRequest.list, #"{"account":{"_0":{"list":{}}}}"#),
        (AccountRequest.create(number: nil, alias: "a"), #"{"account":{"_0":{"create":{"alias":"a"}}}}"#),
        (
            AccountRequest.setDisabled(true, account: "a"),
            #"{"account":{"_0":{"setDisabled":{"_0":true,"account":"a"}}}}"#
        ),
        (ProviderRequest.providerKeys(of: "p", keySet: nil), #"{"providerKeys":{"of":"p"}}"#),
        (ProviderRequest.providerKeys(of: "p", keySet: "k"), #"{"providerKeys":{"keySet":"k","of":"p"}}"#),
        (
            AccessQuery(principal: "p", action: "a", resource: "*", context: ["k": ["v"]]),
            #"{"explainAccess":{"_0":{"action":"a","context":{"k":["v"]},"principal":"p","resource":"*"}}}"#
        ),
        (SealRequest.list, #"{"seals":{"_0":{"list":{}}}}"#),
        (
            SealRequest.add(name: "n", .file(path: "f")),
            #"{"seals":{"_0":{"add":{"_1":{"file":{"path":"f"}},"name":"n"}}}}"#
        ),
        (SealRequest.open(share: [1, 2]), #"{"seals":{"_0":{"open":{"share":[1,2]}}}}"#),
        (RotationRequest.resumeRotations(), #"{"resumeRotations":{}}"#),
        (RotationRequest.loginCheckProgress, #"{"loginCheckProgress":{}}"#),
        (RotationRequest.loginProblems, #"{"loginProblems":{}}"#),
        (RegionRequest.list, #"{"region":{"_0":{"list":{}}}}"#),
        (RegionRequest.createToken(validSeconds: 60), #"{"region":{"_0":{"createToken":{"validSeconds":60}}}}"#),
        (
            RegionRequest.promote(from: "r", acceptsLoss: true, plan: nil),
            #"{"region":{"_0":{"promote":{"acceptsLoss":true,"from":"r"}}}}"#
        ),
        (AuditRequest.secrets, #"{"audit":{"_0":{"secrets":{}}}}"#),
        (AuditRequest.overview(command: "c"), #"{"audit":{"_0":{"overview":{"command":"c"}}}}"#),
        (BackupRequest.status, #"{"backups":{"_0":{"status":{}}}}"#),
        (BackupRequest.seals, #"{"backups":{"_0":{"seals":{}}}}"#),
        (
            BackupRequest.schedule(intervalSeconds: 60, keptCount: 2),
            #"{"backups":{"_0":{"schedule":{"intervalSeconds":60,"keptCount":2}}}}"#
        ),
        (BackupReadRequest.locate, #"{"readBackup":{"_0":{"locate":{}}}}"#),
        (RestoreRequest.propose(mutation: Data([1, 2, 3])), #"{"propose":{"mutation":"AQID"}}"#),
    ]

    /// Returns the request's line with its JSON members sorted by name.
    private func sortedLine(_ request: any AdminRequest) throws -> String {
        let object = try JSONSerialization.jsonObject(with: request.line())
        return String(decoding: try JSONSerialization.data(withJSONObject: object, options: .sortedKeys), as: UTF8.self)
    }

    @Test func `requests keep their released encoding`() throws {
        for (request, line) in Self.examples { #expect(try sortedLine(request) == line) }
    }

    @Test func `each line decodes as exactly one request type`() throws {
        for (_, line) in Self.examples {
            let read = try Self.types.compactMap { $0.init(line: Data(line.utf8)) }.map(sortedLine)
            #expect(read == [line])
        }
    }
}
