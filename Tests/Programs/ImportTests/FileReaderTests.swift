import AWSClient
import ArgumentParser
import CommandLine
import Crypto
import Testing

@testable import Import

/// Returns the values with this verdict from the table that the console's tests use too.
private func placeholders(_ verdict: String) -> [String] {
    let tests = #filePath.split(separator: "/").dropLast(3).map { "/\($0)" }.joined()
    // A missing table must fail the run, instead of leaving the tests without arguments.
    let table = try! TextFile.read(tests + "/Clients/support/placeholders.txt")
    return table.split(separator: "\n").filter { $0.hasPrefix(verdict + " ") }.map {
        String($0.dropFirst(verdict.count + 1))
    }
}

@Suite("Options and guards of all file formats")
struct FileReaderTests {
    /// A file in which `A` has this value, and `B` is `b`.
    private func file(_ format: ImportFile.Format, _ value: String) -> String {
        switch format {
        case .env: "A='\(value)'\nB=b\n"
        case .json: #"{"A": "\#(value)", "B": "b"}"#
        case .yaml: "A: '\(value)'\nB: b\n"
        case .properties: "A=\(value)\nB=b\n"
        case .kubernetes: "kind: Secret\nmetadata: {name: n}\nstringData: {A: '\(value)', B: b}\n"
        }
    }

    @Test(arguments: ImportFile.Format.allCases)
    func `one secret holds all values or none`(format: ImportFile.Format) {
        #expect(ReadFile(format, file(format, ""), secret: "s").values == ["s": #"{"A":"","B":"b"}"#])
        let encrypted = ReadFile(format, file(format, "ENC(AAAA)"), secret: "s")
        #expect(encrypted.values.isEmpty && encrypted.refusals["s"] != nil)
    }

    @Test(arguments: ImportFile.Format.allCases, placeholders("refused"))
    func `a placeholder is refused, skipped or forced`(format: ImportFile.Format, value: String) {
        let text = file(format, value)
        for secret in [nil, "s"] {
            let error = ReadFile(format, text, secret: secret).error
            let remedy = value.hasPrefix("op://") ? "1Password" : "--skip-placeholders"
            #expect(error.contains("A'") && error.contains(remedy) && !error.contains(value))
        }
        let skipped = ReadFile(format, text, secret: "s", skipsPlaceholders: true)
        #expect(skipped.values == ["s": #"{"B":"b"}"#] && skipped.skipped.hasSuffix("A because of a placeholder"))
        #expect(Set(ReadFile(format, text, isForced: true).values.values) == [value, "b"])
    }

    @Test(arguments: ImportFile.Format.allCases, placeholders("doubted"))
    func `a likely placeholder is in doubt`(format: ImportFile.Format, value: String) {
        let read = ReadFile(format, file(format, value))
        #expect(Set(read.values.values) == [value, "b"])
        // A Secret may hold a whole template.
        let isInline = !["{{", "((", "#{", "__", "@", "%"].contains { value.hasPrefix($0) }
        #expect(read.doubts.contains("A: seems to have a placeholder") == !(format == .kubernetes && isInline))
        #expect(Set(ReadFile(format, file(format, value), skipsPlaceholders: true).values.values) == ["b"])
    }

    @Test(arguments: ImportFile.Format.allCases, placeholders("stored"))
    func `a similar value is stored`(format: ImportFile.Format, value: String) {
        let read = ReadFile(format, file(format, value))
        #expect(Set(read.values.values) == [value, "b"] && read.doubts == "")
    }

    @Test func `nested placeholders are found, and skipped in place`() {
        let yaml = "db: {url: '${URL:x}', user: u, hosts: ['${H}', h], none: {}}\nmail: {p: '{{ vault_p }}'}"
        #expect(ReadFile(.yaml, yaml).error.contains("'db.url'"))
        let skipped = ReadFile(.yaml, yaml, skipsPlaceholders: true)
        #expect(skipped.values == ["db": #"{"user":"u","hosts":[null,"h"],"none":{}}"#])
        #expect(skipped.skipped == "db.url, db.hosts.0, mail.p because of a placeholder")
        #expect(ReadFile(.yaml, "a: ${B}", secret: "s", skipsPlaceholders: true).values.isEmpty)
        #expect(ReadFile(.yaml, "a:\n  ${B}: c").error.contains("placeholder"))
    }

    @Test(arguments: ["shop/", "shop/*"])
    func `a folder has two spellings`(folder: String) throws {
        #expect(try ImportCommands.FileOptions.parse(["-", "--prefix", folder]).prefix == "shop/")
        let vault = try ImportCommands.FromVault.parse(["--prefix", folder, "--folder", folder])
        #expect(vault.prefix == "shop/" && vault.folder == "shop/")
    }

    @Test(arguments: [
        (#"[{"key": "shop/A", "flags": 0, "value": "czNjcmV0"}]"#, "@base64d"),
        (#"{"data": {"A": "a"}, "metadata": {"created_time": "2026-01-01T00:00:00Z", "version": 1}}"#, "Vault"),
    ])
    func `an encoded or wrapped export is refused with its conversion`(text: String, conversion: String) {
        #expect(ReadFile(.json, text).error.contains(conversion))
    }

    @Test func `ciphertext of Pulumi is refused`() {
        #expect(ReadFile(.yaml, "encryptionsalt: v1:a\nconfig:\n  a:b:\n    secure: v1:c:d").error.contains("Pulumi"))
        #expect(
            ReadFile(.yaml, "config: [{secure: AAAB\(String(repeating: "x", count: 40))}]").error.contains("Pulumi"))
        #expect(ReadFile(.yaml, "cookie: {secure: always}").values.count == 1)
        #expect(ReadFile(.yaml, "encryptedkey: a\ncookie: {secure: true}").values.count == 2)
    }

    @Test(arguments: EnvironmentDialect.allCases.filter { $0 != .sops })
    func `a dialect takes the last value of a variable`(dialect: EnvironmentDialect) {
        let read = ReadFile(.env, "A=1\nB=2\nA=3\nB=2\n", dialect: dialect)
        #expect(read.values == ["A": "3", "B": "2"] && read.doubts == "")
    }

    @Test(arguments: ["a.users[0].password", "%prod.db", "%dev,test.db", "größe"])
    func `a key that is no name of a secret can be a member`(key: String) {
        #expect(ReadFile(.properties, key + "=x", secret: "s").values == ["s": #"{"\#(key)":"x"}"#])
        #expect(ReadFile(.properties, key + "=x").refusals["line 1"]?.contains("--secret") == true)
    }

    @Test(arguments: ["hunter2", "QWJjZGVmZ2hpag==", #""hunter2": 1}"#])
    func `the rest of a value does not become a member`(line: String) {
        let read = ReadFile(.properties, "a=b\n" + line, secret: "s")
        #expect(read.values.isEmpty && Set(read.refusals.keys) == ["line 2", "s"])
    }

    @Test(arguments: ["\u{A0}a=b", "a\u{A0}= b", "a =\u{A0}b", "a\u{A0}b"])
    func `a no-break space around the key of a property is named`(line: String) {
        let read = ReadFile(.properties, line, secret: "s")
        #expect((read.refusals["line 1"] ?? read.doubts).contains("no-break space"))
    }

    @Test func `a Kubernetes Secret keeps every byte`() {
        let read = ReadFile(.kubernetes, "kind: Secret\nmetadata: {name: n}\ndata: {line: YQo=, marked: 77u/YSA=}\n")
        #expect(read.values == ["n/line": "a\n", "n/marked": "\u{FEFF}a "] && read.doubts == "")
    }

    @Test func `one secret takes neither binary data nor several Kubernetes Secrets`() {
        let binary = "kind: Secret\nmetadata: {name: m}\ndata: {a: /w==}\n"
        #expect(ReadFile(.kubernetes, binary, secret: "s").refusals["s#a"]?.contains("is binary") == true)
        #expect(ReadFile(.yaml, "a: !!binary /w==", secret: "s").error.contains("binary data in line 1"))
        #expect(ReadFile(.kubernetes, binary + "---\n" + file(.kubernetes, "a"), secret: "s").error.contains("several"))
    }

    @Test func `long names of Kubernetes are not copied for each item`() throws {
        let long = String(repeating: "x", count: 100_000)
        let list = #"{"kind":"\#(long)List","items":[{},{"kind":"Secret","metadata":{"name":"n"}}]}"#
        var doubts = Doubts()
        let skipped = try KubernetesSecrets().read(SecretBytes(utf8: list), doubts: &doubts).skipped
        #expect(skipped.count == 2 && skipped.allSatisfy { $0.count < 100 })
        let keys = (0..<700).map { "k\($0): v" }.joined(separator: ", ")
        let manifest = "kind: Secret\nmetadata: {name: n}\nstringData: {\(keys)}"
        #expect(ReadFile(.kubernetes, manifest, secret: long).error.contains("bytes of names"))
    }
}
