import Testing

@testable import AWSClient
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
    return SecretsAnswer(ClusterAnswer(status: 200, body: SecretBytes(utf8: body)))
}

private func reading(_ text: String) -> Reading {
    Reading(arn: arn, name: "prod/db", versionID: "1", value: SecretValue(isText: true, bytes: SecretBytes(utf8: text)))
}

@Suite("References to secrets")
struct ReferenceTests {
    @Test(
        "each form is read, and written so that it reads the same",
        arguments: [
            ("prod/db", Reference(id: "prod/db")), ("prod/db#password", Reference(id: "prod/db", member: "password")),
            ("a#b:c#d", Reference(id: "a", member: "b:c#d")), ("arn:user", Reference(id: "arn", member: "user")), (arn, Reference(id: arn)),
            ("\(arn)#user", Reference(id: arn, member: "user")), ("\(arn):a#b::", Reference(id: arn, member: "a#b")),
            ("\(arn):::", Reference(id: arn)), ("\(arn)::AWSPREVIOUS:", Reference(id: arn, stage: "AWSPREVIOUS")),
            ("prod/db:user::v1", Reference(id: "prod/db", member: "user", versionID: "v1")),
        ])
    func forms(text: String, expected: Reference) throws {
        #expect(try Reference.read(text) == expected)
        #expect(try Reference.read(expected.description) == expected)
    }

    @Test(arguments: [
        ("", "does not begin"), ("#a", "does not begin"), ("a b", "does not begin"), ("a#", "no member"), ("a:b:c:d:e", "too many colons"),
        ("arn:aws:kms:eu-central-1:123456789012:key/a", "not the ARN of a secret"), ("arn:aws:secretsmanager", "not the ARN of a secret"),
        ("ssm:", "no name of a parameter"), ("ssm:a/b", "begins with a slash"), ("ssm:/a/", "no name of a parameter"), ("ssm:/a#", "no member"),
        ("ssm:/a:", "one version or label"), ("ssm:/a:1:2", "one version or label"), ("ssm:/aws/reference/secretsmanager/a", "stands for a secret"),
        ("arn:aws:ssm:eu-central-1:123456789012:document/a", "not the ARN of a parameter"), ("ssm:arn:aws:ssm", "not the ARN of a parameter"),
    ])
    func mistakes(text: String, cause: String) {
        #expect(#expect(throws: Objection.self) { try Reference.read(text) }?.reason.contains(cause) == true)
    }

    @Test(arguments: ["a", "/a", "/a/b-c", "arn", "arn:aws:ssm:eu-central-1:123456789012:parameter/a/b"])
    func parameters(id: String) throws {
        for (ending, secret) in [
            ("", Reference(id: id)), (":3", Reference(id: id, versionID: "3")), (":live#a:b", Reference(id: id, member: "a:b", stage: "live")),
        ] {
            var expected = secret
            expected.source.kind = .parameter
            #expect(try Reference.read("ssm:" + id + ending) == expected && expected.description == "ssm:" + id + ending)
            if id.hasPrefix("arn:") { #expect(try Reference.read(id + ending) == expected) }
        }
    }

    @Test func cloudFormation() throws {
        #expect(try Reference.readCloudFormation("a::::") == Reference(id: "a"))
        #expect(try Reference.readCloudFormation("\(arn):SecretString:user:OLD") == Reference(id: arn, member: "user", stage: "OLD"))
        for text in ["a:user", "a#user", "a:SecretBinary"] { #expect(throws: Objection.self) { try Reference.readCloudFormation(text) } }
    }

    @Test("a string comes without its quotes, any other member as JSON")
    func members() throws {
        let members = try reading("\u{FEFF}" + #"{"a": "x\"y", "b": 1.50, "c": null, "d": {"e": ["f", true]}}"#).members()
        #expect(members.map { "\($0.name)=\($0.value.revealed)" } == [#"a=x"y"#, "b=1.50", "c=null", #"d={"e":["f",true]}"#])
    }

    @Test(
        "an error names the cause, and nothing of the value",
        arguments: [("hidden", "not JSON"), (#"["hidden"]"#, "not an object"), (#"{"hidden": 1}"#, "no member 'a'")])
    func noMember(text: String, cause: String) throws {
        let failure = try #require(#expect(throws: ClientFailure.self) { try reading(text).member("a") })
        #expect(failure.description.contains(cause) && !failure.description.contains("hidden"))
    }

    @Test("a secret that changes between two calls keeps one version under all its names")
    func oneVersion() throws {
        var readings = Readings()
        readings.add(answer(#"{"a": "one"}"#, version: "1"), for: Reference(id: "prod/db", stage: "AWSCURRENT").source)
        readings.add(answer(#"{"a": "two"}"#, version: "2"), for: Reference(id: arn, stage: "AWSCURRENT").source)
        readings.add(answer(#"{"a": "three"}"#, version: "3"), for: Reference(id: arn, stage: "AWSPENDING").source)
        let values = try ["prod/db#a", "\(arn)#a", "\(arn):a:AWSPENDING:"].map { try readings.value(of: try Reference.read($0)).revealed }
        #expect(values == ["one", "one", "three"])
    }
}
