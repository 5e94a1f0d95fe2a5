import Foundation
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Services of the Query protocol", .timeLimit(.minutes(5)))
struct QueryServiceTests {
    private static let namespace = "https://sts.amazonaws.com/doc/2011-06-15/"

    @Test func `GetCallerIdentity returns the signer`() async throws {
        let answer = try await TestService().query("Action=GetCallerIdentity&Version=2011-06-15")
        #expect(answer.status == 200 && answer.contentType == "text/xml")
        let result =
            "<Arn>arn:aws:iam::123456789012:root</Arn><UserId>123456789012</UserId><Account>123456789012</Account>"
        let start =
            "<GetCallerIdentityResponse xmlns=\"\(Self.namespace)\"><GetCallerIdentityResult>\(result)</GetCallerIdentityResult><ResponseMetadata><RequestId>"
        #expect(answer.body.hasPrefix(start), "\(answer.body)")
        #expect(answer.body.hasSuffix("</RequestId></ResponseMetadata></GetCallerIdentityResponse>"))
    }

    @Test(arguments: [
        (
            "Action=Assume%3CRole%3E&Version=2011-06-15", 400, "InvalidAction",
            "Could not find operation Assume&lt;Role&gt; for version 2011-06-15. Conclave does not offer this operation of the service 'sts'."
        ),
        (
            "Action=GetCallerIdentity", 400, "InvalidAction",
            "Could not find operation GetCallerIdentity for version NO_VERSION_SPECIFIED"
        ),
        ("Version=2011-06-15", 400, "MissingAction", "The request has no parameter 'Action'."),
        ("", 400, "MissingAction", "The request has no parameter 'Action'."),
    ])
    func `a missing or unknown action is refused in XML`(
        _ form: String, _ status: Int, _ code: String, _ message: String
    ) async throws {
        let answer = try await TestService().query(form)
        #expect(answer.status == status && answer.contentType == "text/xml")
        #expect(
            answer.body.hasPrefix(
                "<ErrorResponse><Error><Type>Sender</Type><Code>\(code)</Code><Message>\(message)</Message></Error><RequestId>"
            ))
    }

    @Test func `unauthenticated requests get this protocol's error codes`() async throws {
        let service = try TestService()
        let form = "Action=GetCallerIdentity&Version=2011-06-15"
        let unsigned = try await service.send(
            headers: [("host", TestService.host), ("content-type", "application/x-www-form-urlencoded")], body: form)
        #expect(unsigned.status == 403 && unsigned.body.contains("<Code>MissingAuthenticationToken</Code>"))
        let forAnother = try await service.query(form, service: "secretsmanager")
        #expect(forAnother.status == 403 && forAnother.body.contains("<Code>SignatureDoesNotMatch</Code>"))
        #expect(forAnother.body.contains("Credential should be scoped to correct service: 'sts'."))
    }
}
