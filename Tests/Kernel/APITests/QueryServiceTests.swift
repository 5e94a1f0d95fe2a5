import Foundation
import NIOCore
import Synchronization
import Testing

@testable import API
@testable import APISupport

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

    @Test func `forms are parsed as browsers encode them`() {
        func value(_ name: String, _ form: String) -> String? { QueryForm.value(of: name, in: form.utf8.span.bytes) }
        #expect(value("a", "a=1&a=2") == "1")
        #expect(value("b", "&&a=1&b=x%20y+z%2B%3D&") == "x y z+=")
        #expect(value("ü", "%C3%BC=%F0%9F%94%91") == "🔑")
        #expect(value("a", "a") == "" && value("a", "a=") == "" && value("a", "b=a") == nil && value("a", "") == nil)
        #expect(
            value("a", "a=" + String(repeating: "%41", count: 1_000))
                == String(repeating: "A", count: QueryForm.valueByteCountMax))
        #expect(
            value("a", "a=100%&b") == "100%" && value("a", "a=%4&b") == "%4" && value("a", "a=%zz") == "%zz"
                && value("a", "a=%FF") == "\u{FFFD}")
        let many = String(repeating: "a=1&", count: QueryForm.parametersMax)
        #expect(
            QueryForm.parse(of: many.utf8.span.bytes) != nil
                && QueryForm.parse(of: (many + "b").utf8.span.bytes) == nil)
    }

    @Test func `text is escaped in XML`() {
        var xml = XMLWriter()
        xml.element("t", "<a href=\"x\">&amp;</a>\r\n\u{0}\u{1F}é")
        #expect(
            String(buffer: xml.finish())
                == "<t>&lt;a href=&quot;x&quot;&gt;&amp;amp;&lt;/a&gt;&#xD;\n\u{FFFD}\u{FFFD}é</t>")
    }
}

@Suite("The shared request path", .timeLimit(.minutes(5)))
struct RequestPathTests {
    @Test func `a batch, and a read after a write, each pass the read barrier once`() async throws {
        let holder = LogHolder()
        let service = try TestService { inner in holder.keep(InterposedLog(inner)) }
        let log = try #require(holder.log.withLock { $0 })
        for name in ["a", "b", "c"] { try await service.create(name, name) }
        log.delaysBarriers.store(true, ordering: .relaxed)
        var before = log.barrierCount.load(ordering: .relaxed)
        for members in [["SecretIdList": ["a", "b", "c", "none"]], ["Filters": [filter("name", ["a", "b", "c"])]]]
            as [[String: any Sendable]]
        {
            #expect(try await service.ok("BatchGetSecretValue", members).list("SecretValues").count == 3)
            #expect(log.barrierCount.load(ordering: .relaxed) == before + 1)
            before += 1
        }

        let request = #"{"SecretId":"a"}"#
        try await service.ok("GetSecretValue", ["SecretId": "a"])
        try await service.put("a", "new")
        before = log.barrierCount.load(ordering: .relaxed)
        #expect(try await service.call("GetSecretValue", json: request).string("SecretString") == "new")
        #expect(log.barrierCount.load(ordering: .relaxed) == before + 1)
    }

    @Test func `a value that others just read is still denied to an unauthorized caller`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let allowed =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"secretsmanager:GetSecretValue","Resource":"*"}}"#
        let reader = try await service.makeUser("reader", policy: allowed)
        let unauthorized = try await service.makeUser("stranger")
        let request = #"{"SecretId":"s"}"#
        try await service.ok("GetSecretValue", ["SecretId": "s"])
        for _ in 0..<3 {
            #expect(
                try await service.call("GetSecretValue", json: request, as: reader).string("SecretString") == "value")
            let refusal = try await service.call("GetSecretValue", json: request, as: unauthorized).refusal
            #expect(refusal.type == "AccessDeniedException")
            #expect(
                refusal.message
                    == "User: arn:aws:iam::123456789012:user/stranger is not authorized to perform: secretsmanager:GetSecretValue "
                    + "on resource: s because no identity-based policy allows the secretsmanager:GetSecretValue action")
        }
    }
}
