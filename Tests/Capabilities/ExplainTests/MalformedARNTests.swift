import AuditRecords
import CommandLine
import NIOCore
import State
import Testing

@testable import API
@testable import APISupport
@testable import AWSClient
@testable import Access
@testable import Audit
@testable import AuditTrail
@testable import Explain
@testable import HTTPServer
@testable import HTTPSupport
@testable import IAM
@testable import Operator
@testable import Secrets
@testable import SecretsManager
@testable import SecretsManagerSupport
@testable import SignIn

@Suite("Account guards refuse a malformed ARN", .timeLimit(.minutes(5)))
struct MalformedARNTests {
    private static let root = "arn:aws:iam::\(TestService.account):root"
    private static let malformed = [
        "arn:", "arn:aws:iam::\(TestService.account)", "arn:aws:iam:\(TestService.account):role/a",
    ]

    @Test(arguments: malformed) func accessQuery(text: String) async throws {
        let service = try TestService(otherState: [SignInState.description])
        let refusal = CommandFailure("'\(text)' is not an ARN: write arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE")
        for (principal, resource) in [(text, "*"), (Self.root, text)] {
            let query = AccessQuery(principal: principal, action: "iam:GetRole", resource: resource, context: [:])
            await #expect(throws: refusal) {
                try await query.answer(by: service.services, within: AccountID(TestService.account))
            }
        }
    }

    @Test(arguments: malformed) func principalsAndRoles(text: String) throws {
        let service = try TestService()
        #expect(throws: APIError.self) { try service.services.identities.id(ofPrincipal: text) }
        #expect(throws: APIError(.validation, "\(text) is invalid")) { try AssumableRole.account(of: text) }
        #expect(throws: CommandFailure.self) { try QueriedCaller(text, service.services) }
        #expect(throws: InvalidValue.self) { try ClientSettings.parseRoleARN(text) }
    }

    @Test func viewerOfTheCluster() async throws {
        let service = try TestService()
        let services = service.services
        let user = try await service.makeUser("u", policy: Document.everything)
        let keys = AccessKeyCache(services, logger: services.state.logger)
        let principal = try #require(keys.find(user.accessKeyID)?.principal)
        let verifier = RequestVerifier(region: services.scope.region, service: "secretsmanager") { _, _ in nil }
        let endpoint = Endpoint(.secretsManager, GetSecretValue.self, verifier, RequestCounts())
        let call = withRequest(
            method: "POST", path: "/", headers: [("host", TestService.host)], body: "{}", client: DisconnectNotifier()
        ) { Call($0, from: principal, to: endpoint, at: service.now, on: service.eventLoop, services) }
        let foreign = "arn:aws:ssm:eu-west-1:210987654321:parameter/a"
        let viewer = Viewer(call: call, canSeeCluster: true)
        #expect(await viewer.describableARNs(among: Self.malformed + ["", foreign]) == [foreign])
    }

    @Test func auditEventOfAnotherAccount() {
        var fields = AuditFields()
        fields.add(.account, "210987654321")
        for text in Self.malformed + ["x" + Self.root, Self.root] { fields.add(.resource, text) }
        let entry = AuditEntry(node: 1, head: .empty, record: AuditRecord(fields, at: 0))
        var event = CloudTrailEvent(entry, region: "eu-west-1")
        event.viewerAccount = TestService.account
        #expect(event.resources.map(\.arn) == [Self.root])
    }
}
