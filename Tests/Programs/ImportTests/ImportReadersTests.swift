import AWSClient
import Testing

@testable import CommandLine

@testable import Crypto

@testable import Import

private func secret(_ text: String) -> SecretBytes { SecretBytes(copying: Array(text.utf8).span.bytes) }

/// Maps each item's name to its value, or to `!` followed by the reason for its failure.
private func summarize(_ items: [ImportItem]) -> [String: String] {
    Dictionary(
        uniqueKeysWithValues: items.map { item in
            switch item.secret {
            case .success(let secret):
                (item.name, secret.versions[0].value.bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) })
            case .failure(let error): (item.name, "!" + error.reason)
            }
        })
}

private func variables(_ text: String) -> [String: String] {
    summarize(EnvironmentReader.read(secret(text)).map { ImportItem($0, prefix: "", allowsEncrypted: false) })
}

@Suite("Import file readers")
struct ImportReadersTests {
    @Test(
        "common variable syntax is parsed",
        arguments: [
            ("A=b c", "b c"), ("export A=b", "b"), ("  A = b  \t", "b"), ("A=b # c", "b"), ("A=b#c", "b#c"),
            ("A= # c", ""), ("A=", ""), ("A", nil),
            ("A='b # \\n$c${d}'  # e", "b # \\n$c${d}"), (#"A="b\n\"$\d""#, "b\n\"$\\d"), ("A='b\r\nc'\r\n", "b\nc"),
            ("A=p$a=ss==", "p$a=ss=="),
            ("# A=c\n\n\t# d\nA=b\n", "b"), ("A=b\nA='b'", "b"), ("A=ü", "ü"),
        ])
    func variable(text: String, value: String?) { #expect(variables(text)["A"] == value) }

    private func values(_ text: String, _ dialect: EnvironmentDialect?) -> [String?] {
        EnvironmentReader.read(secret(text), dialect: dialect).map { try? $0.value.get().unwipedString }
    }

    @Test("a file with CRLF gives the values of the file with LF", arguments: [nil] + EnvironmentDialect.allCases)
    func windowsLineEnds(dialect: EnvironmentDialect?) {
        let hasQuotes = dialect != .sops && dialect != .raw
        let lines = ["A=b", "# c", ""] + (hasQuotes ? ["B=\"two", "lines\"", "C='two", "lines'", ""] : [])
        let expected: [String?] = hasQuotes ? ["b", "two\nlines", "two\nlines"] : ["b"]
        for lineEnd in ["\n", "\r\n"] { #expect(values(lines.joined(separator: lineEnd), dialect) == expected) }
    }

    @Test("among lines that end with LF, only a shell keeps a CRLF in quotes")
    func mixedLineEnds() {
        let text = "A='two\r\nlines'\nB=b\n"
        #expect(values(text, .compose) == ["two\nlines", "b"])
        #expect(values(text, .shell) == ["two\r\nlines", "b"])
        #expect(values("A=a\r\nB=b\n", .sops) == [nil, "b"])
    }

    @Test(
        "ambiguous lines are refused with a reason, and the rest is read",
        arguments: [
            ("A=b\nA=c", "A", "more than once"), ("A=\"b", "A", "nothing closes"), ("A='b' c", "A", "more text"),
            ("A=${HOME}/x", "A", "single quotes"),
            ("A=\"$(x)\"", "A", "single quotes"), ("A=“b”", "A", "typographic"),
            ("\n\nhunter2 x", "line 3", "NAME=VALUE"),
            ("set A=b", "line 1", "NAME=VALUE"),
        ])
    func refusal(text: String, name: String, reason: String) throws {
        let found = variables(text + "\nZ=z")
        let message = try #require(found[name])
        #expect(message.hasPrefix("!") && message.contains(reason) && !message.contains("hunter2"))
        #expect(found["Z"] == "z" && found.count == 2)
    }

    @Test("no part of an unquoted multi-line key is taken as a name", arguments: ["A=-----BEGIN KEY-----", "A", "A b"])
    func unquotedKey(begin: String) {
        let found = variables(begin + "\nab+c\nhunter2==\n-----END KEY-----\n\nZ=z")
        #expect(found["Z"] == "z" && !"\(found)".contains("hunter2") && found.values.count { !$0.hasPrefix("!") } == 1)
    }

    @Test("a JSON string member is imported as text, other members as JSON")
    func members() throws {
        let text =
            #"{"a/b": "c\n", "d": {"user": "\"x", "ports": [1, 2.50], "on": true, "no": null}, "n": null, "i": 5}"#
        #expect(
            summarize(try FileReader(fileGuard: FileGuard(path: "-", format: .json, prefix: "p/")).json(secret(text)))
                == [
                    "p/a/b": "c\n", "p/d": #"{"user":"\"x","ports":[1,2.50],"on":true,"no":null}"#,
                    "p/n": "!is null, and no value", "p/i": "5",
                ])
    }

    @Test(
        "input that is not a valid JSON object is refused with the line number",
        arguments: [
            ("{\"a\": \"b\",\n\"a\": \"c\"}", "line 2: a name occurs twice"),
            ("{\"a\": \"b\",\n\n}", "line 1: a comma"), ("[1]", "one JSON object"),
            ("", "line 1"),
        ])
    func notJSON(text: String, reason: String) {
        do throws(InvalidValue) {
            _ = try JSONSecrets.readObject(secret(text))
            Issue.record("it was read")
        } catch { #expect(error.reason.contains(reason)) }
    }
}
