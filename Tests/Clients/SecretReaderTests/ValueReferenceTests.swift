import Testing

@testable import AWSClient
@testable import AgentConfig
@testable import HTTPClient
@testable import SecretReader
@testable import CommandLine
@testable import Crypto
@testable import JSON

private let arn = "arn:aws:secretsmanager:eu-central-1:123456789012:secret:prod/db-AbCdEf"

private func answer(_ text: String, version: String) -> SecretsAnswer {
    let body = JSONWriter.text { json in
        for (name, value) in [("ARN", arn), ("Name", "prod/db"), ("VersionId", version), ("SecretString", text)] {
            json.name(name)
            json.string(value)
        }
    }
    return SecretsAnswer(ClientResponse(status: 200, body: SecretBytes(utf8: body)))
}

private func fetchedVersion(_ text: String) -> FetchedVersion {
    FetchedVersion(
        arn: arn, name: "prod/db", versionID: "1",
        value: FetchedSecretValue(isText: true, bytes: SecretBytes(utf8: text)))
}

@Suite("References to secrets")
struct ValueReferenceTests {
    @Test(
        "each reference form is parsed and round-trips",
        arguments: [
            ("prod/db", ValueReference(id: "prod/db")),
            ("prod/db#password", ValueReference(id: "prod/db", member: "password")),
            ("a#b:c#d", ValueReference(id: "a", member: "b:c#d")),
            ("arn:user", ValueReference(id: "arn", member: "user")), (arn, ValueReference(id: arn)),
            ("\(arn)#user", ValueReference(id: arn, member: "user")),
            ("\(arn):a#b::", ValueReference(id: arn, member: "a#b")),
            ("\(arn):::", ValueReference(id: arn)),
            ("\(arn)::AWSPREVIOUS:", ValueReference(id: arn, stage: "AWSPREVIOUS")),
            ("prod/db:user::v1", ValueReference(id: "prod/db", member: "user", versionID: "v1")),
        ])
    func forms(text: String, expected: ValueReference) throws {
        #expect(try ValueReference.parse(text) == expected)
        #expect(try ValueReference.parse(expected.description) == expected)
    }

    @Test(arguments: [
        ("", "does not begin"), ("#a", "does not begin"), ("a b", "does not begin"), ("a#", "no member"),
        ("a:b:c:d:e", "too many colons"),
        ("arn:aws:kms:eu-central-1:123456789012:key/a", "not the ARN of a secret"),
        ("arn:aws:secretsmanager", "not the ARN of a secret"),
        ("ssm:", "no name of a parameter"), ("ssm:a/b", "begins with a slash"), ("ssm:/a/", "no name of a parameter"),
        ("ssm:/a#", "no member"),
        ("ssm:/a:", "one version or label"), ("ssm:/a:1:2", "one version or label"),
        ("ssm:/aws/reference/secretsmanager/a", "stands for a secret"),
        ("arn:aws:ssm:eu-central-1:123456789012:document/a", "not the ARN of a parameter"),
        ("ssm:arn:aws:ssm", "not the ARN of a parameter"),
    ])
    func invalidReferencesAreRefused(text: String, cause: String) {
        #expect(#expect(throws: InvalidValue.self) { try ValueReference.parse(text) }?.reason.contains(cause) == true)
    }

    @Test(arguments: ["/a/b/", "/a/b", "a/b/", "a/b"])
    func outerSlashesOfAPathAreOptional(text: String) throws {
        #expect(try ValueReference.parseParameterPath(text) == "/a/b/")
    }

    @Test(arguments: ["a", "/a", "/a/b-c", "arn", "arn:aws:ssm:eu-central-1:123456789012:parameter/a/b"])
    func parameters(id: String) throws {
        for (ending, secret) in [
            ("", ValueReference(id: id)), (":3", ValueReference(id: id, versionID: "3")),
            (":live#a:b", ValueReference(id: id, member: "a:b", stage: "live")),
        ] {
            var expected = secret
            expected.source.kind = .parameter
            #expect(
                try ValueReference.parse("ssm:" + id + ending) == expected
                    && expected.description == "ssm:" + id + ending)
            if id.hasPrefix("arn:") { #expect(try ValueReference.parse(id + ending) == expected) }
        }
    }

    @Test func cloudFormation() throws {
        #expect(try ValueReference.parseCloudFormation("a::::") == ValueReference(id: "a"))
        #expect(
            try ValueReference.parseCloudFormation("\(arn):SecretString:user:OLD")
                == ValueReference(id: arn, member: "user", stage: "OLD"))
        for text in ["a:user", "a#user", "a:SecretBinary"] {
            #expect(throws: InvalidValue.self) { try ValueReference.parseCloudFormation(text) }
        }
    }

    @Test(
        arguments: [
            ("a.b", "flat"), ("a.c.d", "dotted"), ("a.e.1.f", "element"), ("a.b.g", "nested"), ("a.e.0", "7"),
            ("a.e.2", nil), ("a.e.01", nil), ("a.", nil), ("a.c", nil), ("ab", nil),
        ] as [(String, String?)])
    func aPathNamesANestedMemberUnlessANameHasTheDots(path: String, value: String?) throws {
        let version = fetchedVersion(
            #"{"a": {"b": {"g": "nested"}, "c.d": "dotted", "e": [7, {"f": "element"}]}, "a.b": "flat"}"#)
        #expect((try? version.member(path))?.unwipedString == value)
    }

    @Test("a string member is returned unquoted, any other member as JSON")
    func members() throws {
        let members = try fetchedVersion("\u{FEFF}" + #"{"a": "x\"y", "b": 1.50, "c": null, "d": {"e": ["f", true]}}"#)
            .members()
        #expect(
            members.map { "\($0.name)=\($0.value.unwipedString)" } == [
                #"a=x"y"#, "b=1.50", "c=null", #"d={"e":["f",true]}"#,
            ])
    }

    @Test(
        "an error gives the cause without revealing the value",
        arguments: [("hidden", "not JSON"), (#"["hidden"]"#, "not an object"), (#"{"hidden": 1}"#, "no member 'a'")])
    func noMember(text: String, cause: String) throws {
        let failure = try #require(#expect(throws: ClientFailure.self) { try fetchedVersion(text).member("a") })
        #expect(failure.description.contains(cause) && !failure.description.contains("hidden"))
    }

    @Test("a secret that changes between two calls resolves to one version under all its names")
    func oneVersion() throws {
        var versions = FetchedVersions()
        versions.add(
            answer(#"{"a": "one"}"#, version: "1"), for: ValueReference(id: "prod/db", stage: "AWSCURRENT").source)
        versions.add(answer(#"{"a": "two"}"#, version: "2"), for: ValueReference(id: arn, stage: "AWSCURRENT").source)
        versions.add(answer(#"{"a": "three"}"#, version: "3"), for: ValueReference(id: arn, stage: "AWSPENDING").source)
        let values = try ["prod/db#a", "\(arn)#a", "\(arn):a:AWSPENDING:"].map {
            try versions.value(of: try ValueReference.parse($0)).unwipedString
        }
        #expect(values == ["one", "one", "three"])
    }
}
