import AWSClient
import CommandLine
import Crypto
import JSON
import Testing

@testable import Everyday
@testable import SecretReader

struct MemberTests {
    private static let valuesOfEachType = ["null", "true", "1", #""s""#, "[1]", #"{"a":1}"#]

    private func version(_ text: String) -> FetchedVersion {
        let value = FetchedSecretValue(isText: true, bytes: SecretBytes(utf8: text))
        return FetchedVersion(arn: "arn", name: "name", versionID: "1", value: value)
    }

    private func doubt(setting path: String, to input: String = "x", in text: String) throws -> String? {
        MemberChange(setting: path, to: SecretBytes(utf8: input), in: try SecretDocument(version(text)))
            .doubts(checksText: true).first
    }

    private func copy(_ path: String, of source: String, as newPath: String? = nil, to target: String) throws -> String
    {
        try MemberPlace(newPath ?? path, copiedFrom: path, in: version(source).parseObject())
            .setting(version(source).json(at: path), in: SecretDocument(version(target))).unwipedString
    }

    @Test(arguments: ["password", "smtp.token", "hosts.0.name"])
    func everyNearMissIsNamed(path: String) throws {
        let text = #"{"password":"a","smtp":{"token":"b"},"hosts":[{"name":"c"}]}"#
        var typos = [
            path.uppercased(), "." + path, "$." + path, path + " ", path.uppercased().replacing(".", with: "_"),
        ]
        typos += path.split(separator: ".").dropFirst().suffix(1).map(String.init)
        for index in path.indices where path[index].isLetter {
            typos += ["", "x", "x\(path[index])"].map { "\(path[..<index])\($0)\(path[index...].dropFirst())" }
        }
        for typo in typos {
            #expect(try doubt(setting: typo, in: text)?.contains("'\(path)' keeps") == true, "\(typo)")
        }
    }

    @Test(arguments: ["DB_PORT", "KEY2", "b", "smtp.a", "smtp.KEY1", "DB_HOST", "APP_KEY", "snsUrl"])
    func ordinaryNamesRaiseNoDoubt(path: String) throws {
        #expect(
            try doubt(setting: path, in: #"{"DB_HOST":"","KEY1":"","a":"","smtp":{},"API_KEY":"","sqsUrl":""}"#) == nil)
    }

    @Test(arguments: ["HTTPS_PROXY", "ldapUrl"])
    func aProtocolIsNoTypoOfItsTLSForm(path: String) throws {
        #expect(try doubt(setting: path, in: #"{"HTTP_PROXY":"","ldapsUrl":""}"#) == nil)
    }

    @Test(arguments: valuesOfEachType, valuesOfEachType + ["False", "no", ""])
    func everyChangedTypeAndEmptiedValueIsNamed(old: String, input: String) throws {
        let isOrdinary = old == input || ([#""s""#, "null"].contains(old) && !input.isEmpty)
        #expect(try (doubt(setting: "m", to: input, in: #"{"m":\#(old)}"#) == nil) == isOrdinary)
    }

    @Test func anEmptyMemberIsInDoubtUnlessItIsEmptyAlready() throws {
        #expect(try doubt(setting: "m", to: "", in: "{}")?.contains("is empty") == true)
        #expect(try doubt(setting: "m", to: "", in: #"{"m":""}"#) == nil)
    }

    @Test(arguments: [#"{"a":{"b":{"c":1}}}"#, #"{"a.b":{"c":1}}"#, #"{"a":{"b.c":1}}"#, #"{"a.b.c":1}"#])
    func copyKeepsEveryNesting(source: String) throws {
        #expect(try copy("a.b.c", of: source, to: "{}") == source)
        #expect(try copy("a.b.c", of: source, to: source.replacing("1", with: "2")) == source)
    }

    @Test func copyFitsIntoTheTarget() throws {
        let nested = #"{"a":{"b":1}}"#
        #expect(try copy("a.b", of: #"{"a.b":1}"#, to: #"{"a":{}}"#) == #"{"a":{},"a.b":1}"#)
        #expect(try copy("a.b", of: nested, to: #"{"a.b":2,"a":{"b":2}}"#) == #"{"a.b":2,"a":{"b":1}}"#)
        #expect(try copy("a.b", of: nested, to: #"{"a.b":2}"#) == #"{"a.b":1}"#)
        #expect(try copy("a.b", of: nested, as: "a.c", to: "{}") == #"{"a":{"c":1}}"#)
        #expect(try copy("a.b", of: nested, as: "c", to: "{}") == #"{"c":1}"#)
        #expect(try copy("a.0.b", of: #"{"a":[{"b":1}]}"#, to: #"{"a":[{}]}"#) == #"{"a":[{"b":1}]}"#)
        #expect(throws: CommandFailure.self) { try copy("a.b", of: nested, to: #"{"a":"text"}"#) }
        #expect(throws: CommandFailure.self) { try copy("a.0", of: #"{"a":[1]}"#, to: "{}") }
    }

    @Test func diffComparesJSONByMeaning() {
        let groups = [
            [#"{"a":[{"x":1,"y":"é"}],"b":2}"#, "\u{FEFF}{\"b\": 2,\r\n\"a\": [{\"y\": \"\\u00e9\", \"x\": 1}]}\r\n"],
            ["[1,2]", "[1, 2]\n"], ["[2,1]"], ["{}", "{ }"], ["1"], ["1\n"], [#"{"a":1}"#], [#"{"a":1.0}"#],
            [#"{"a":"1"}"#], [#"{"a":"[1]"}"#], [#"{"a":"[ 1]"}"#], [#"{"a":null}"#], [#"{"a":{}}"#],
            [#"{"a":2,"a":1}"#], [#"{"a":{"b":1}}"#], [#"{"a.b":1}"#], [#"{"\u00e9":1}"#], [#"{"e\u0301":1}"#],
        ]
        for group in groups {
            for text in groups.joined() {
                let isEqual = Difference.between(version(group[0]), version(text)).allSatisfy { $0.result == .equal }
                #expect(isEqual == group.contains(text), "\(group[0]) and \(text)")
            }
        }
    }
}
