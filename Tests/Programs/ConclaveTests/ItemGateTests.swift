import Foundation
import Operator
import Testing

@testable import API
@testable import conclave

/// Lists the two ways around ``ItemGate`` that the compiler cannot check.
struct ItemGateTests {
    /// The request path applies the gate only to operations that it authorizes.
    @Test func `every failover operation that authorizes itself is known to pass the gate or to return no item`() {
        // These read through `Call.readValue` or `ParameterReader.query`, which use `prepareCheck`.
        let readers = "GetParameter GetParameterHistory GetParameters GetSecretValue ListTagsForResource PlanRotation"
        let scansAndWatches = "GetParametersByPath ListRequestableNames SearchParameters SearchSecrets WatchSecrets"
        let withoutItems = """
            ApproveAccessRequest AssumeRole AssumeRoleWithWebIdentity ConfirmRevocation CreateAccessRequest
            DenyAccessRequest
            DescribeOwnAccess EditPolicyGrant EndAccessRequest EndConsoleSession GetConsoleSession GetFederationToken
            GetSessionToken ListAccessRequests ListMissingRights ListRequestableAccess RenewConsoleSession
            """
        let comparisons = "CompareSecretAccess HoldSecrets"
        // `Authorizer.write` applies the gate.
        let writers = "BindLogin"
        let listed = [comparisons, readers, writers, scansAndWatches, withoutItems].flatMap {
            $0.split(whereSeparator: \.isWhitespace)
        }
        let found = Conclave.services.flatMap { service in
            service.operations.filter { $0.isSelfAuthorizing }.map { $0.name }.filter(
                service.failoverOperations.contains)
        }
        #expect(found.sorted() == listed.map(String.init).sorted())
    }

    /// None of these files may answer a failover call with what it lists.
    @Test func `only tasks and the operator's queries list items without a call's gate`() throws {
        let sources = URL(filePath: #filePath).appending(path: "../../../../Sources/Capabilities").standardized
        let marker = Data(".unrestricted".utf8)
        let found = try FileManager.default.subpathsOfDirectory(atPath: sources.path).filter { path in
            try path.hasSuffix(".swift") && Data(contentsOf: sources.appending(path: path)).range(of: marker) != nil
        }
        #expect(
            found.map { URL(filePath: $0).lastPathComponent }.sorted() == [
                "AuditClient.swift", "AuditRequests.swift", "ListSecretAccess+Folder.swift", "LoginChecks.swift",
                "OwnedLogin.swift", "PatternCheck.swift", "SecretNameScanner.swift",
            ])
    }
}
