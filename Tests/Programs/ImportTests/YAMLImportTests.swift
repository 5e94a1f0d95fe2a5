import CommandLine
import Testing

@testable import Import

@Suite("Importing YAML")
struct YAMLImportTests {
    @Test(arguments: ["5432", "0", "-1", "1.10", "1.5e+3", "true", "False", "123456789012345678901234567890"])
    func `a nested number or boolean keeps its type`(text: String) {
        let file = ReadFile(.yaml, "top: \(text)\ndb:\n  a: [\(text)]")
        #expect(file.values == ["top": text, "db": #"{"a":[\#(text.lowercased())]}"#] && file.doubts == "")
    }

    @Test(arguments: ["010", "no", "ON", "12345_54321", "1e3", "0x1F", "+49123", ".5", ".inf", "!!int 010", "!!bool x"])
    func `an ambiguous scalar stays as it was written`(text: String) throws {
        let file = ReadFile(.yaml, "a: \(text)", secret: "s")
        let written = try #require(text.split(separator: " ").last)
        #expect(file.values == ["s": #"{"a":"\#(written)"}"#] && file.doubts == "")
    }

    @Test(
        arguments: [
            ("!!int 5", "5"), ("!!int '5'", "5"), ("!!int -0x1F", "-31"), ("!!int +1_000", "1000"),
            ("!!float .5", "0.5"), ("!!float 1e3", "1e3"), ("!!bool no", "false"), ("!!str 5", #""5""#),
            ("'5'", #""5""#), ("10.0.0.1", #""10.0.0.1""#), ("2026-01-02", #""2026-01-02""#), ("~", "null"),
        ])
    func `a tag or quotes decide the type`(scalar: String, json: String) {
        let file = ReadFile(.yaml, "db:\n  a: \(scalar)")
        #expect(file.values == ["db": #"{"a":\#(json)}"#] && file.doubts == "")
    }

    @Test func `an unquoted password is stored exactly, or its line is named`() {
        let marks = (0x21...0x7E).map { Character(Unicode.Scalar(UInt8($0))) }.filter { !$0.isLetter && !$0.isNumber }
        let passwords = marks.filter { !"\"\\~".contains($0) }.flatMap {
            ["\($0)", "\($0)4wO8I", "\($0)\($0)4wO8I", "\($0)4wO8I x", "x \($0)4wO8I", "4wO8I\($0)"]
        }
        // A lone bracket is refused with the line in which the file ends. The others are what ordinary files mean as
        // a comment, an anchor or an empty block.
        let exempt = ["[", "{", "#", "#4wO8I x", "x #4wO8I", "&4wO8I x", "|", ">"]
        for password in passwords + ["{4wO8I}", "{4wO8I,x}", "{x:4wO8I}", "[4wO8I]"] where !exempt.contains(password) {
            let file = ReadFile(.yaml, "# 😀\r\ndb:\r  é-password: \(password)\n")
            let message = file.error + file.doubts
            #expect(file.values["db"] == #"{"é-password":"\#(password)"}"# || message.contains("line 3"), "\(password)")
            #expect(!message.contains("4wO8I"))
        }
    }

    @Test func `ordinary syntax is not in doubt`() {
        let file = ReadFile(
            .yaml,
            "a: &a x # c\nb: &b #c\n  c: *a\n  d:\n  hosts: [h]\n  e: {f: g, h: ''} #c\n  i: 'j' #c\n  k: |\n    l")
        #expect(file.values.count == 2 && file.doubts == "")
    }

    @Test func `a manifest has doubts only for its data, which stays text`() {
        let file = ReadFile(
            .kubernetes,
            "kind: Secret\ntype: &y\nmetadata: {name: n}\nstringData:\n  a: pa #1\n  b: !!int 5\n  c: &x\ndata: {b: YQ==}"
        )
        #expect(file.values == ["n/a": "pa", "n/b": "5"])
        #expect(file.doubts.hasPrefix("line 7: YAML reads a word that begins with &"))
    }

    @Test func `a no-break space in place of any space is named`() {
        let yaml =
            "--- \na: b \ndb: \n  user: 'u' #c\n  list:\n    - x #c\n    - k: v\n  flow: {a: b, c: [d, e]}\n \nz: y"
        #expect(ReadFile(.yaml, yaml).values.count == 3)
        for index in yaml.indices where yaml[index] == " " {
            let changed = yaml[..<index] + "\u{A0}" + yaml[index...].dropFirst()
            let file = ReadFile(.yaml, String(changed))
            #expect((file.error + file.doubts).contains("no-break space"), "\(changed.debugDescription)")
        }
        #expect(ReadFile(.yaml, "db:\n  password:\u{A0}x").doubts.contains("line 2: a no-break space"))
        #expect(ReadFile(.yaml, "a:\n- Note:\u{A0}x").values == ["a": "[\"Note:\u{A0}x\"]"])
    }

    @Test(arguments: [("a:\n\tb: c", "not tabs"), ("```yaml\na: b\n```", "Markdown"), ("a: [b\nc: d", "from line 1")])
    func `a syntax error names its cause`(yaml: String, cause: String) {
        #expect(ReadFile(.yaml, yaml).error.contains(cause))
    }

    @Test func `a no-break space inside text is kept`() {
        let file = ReadFile(.yaml, "#\u{A0}c\na: Note:\u{A0}x\nb: '\u{A0}'\nc: |\n  \u{A0}x\nd:\n- 5\u{A0}kg")
        #expect(file.values == ["a": "Note:\u{A0}x", "b": "\u{A0}", "c": "\u{A0}x\n", "d": "[\"5\u{A0}kg\"]"])
        #expect(file.doubts == "")
    }

    @Test(arguments: ["x", "[]", "{}"])
    func `copies of a tag prefix are bounded`(value: String) {
        let directive = "%TAG !e! tag:yaml.org,2002:" + String(repeating: "x", count: 100_000)
        let yaml = directive + "\n---\na:\n" + String(repeating: "- !e!a \(value)\n", count: 400)
        #expect(ReadFile(.yaml, yaml, isForced: true).error.contains("bytes of tags"))
    }

    @Test(arguments: ["\n", "\r", "\u{85}", "\u{2028}"])
    func `tag directives are bounded`(newline: String) {
        func read(_ count: Int) -> ReadFile {
            ReadFile(.yaml, (0..<count).map { "%TAG !t\($0)! x" + newline }.joined() + "---\na: b")
        }
        #expect(read(100).values == ["a": "b"])
        #expect(read(101).error.contains("line 101: more than 100 %TAG"))
    }

    @Test func `skipped names are bounded, and the rest is counted`() {
        let key = String(repeating: "k", count: 30_000)
        let list = String(repeating: "'${A}',", count: Doubts.placesMax + 7)
        let file = ReadFile(.yaml, "? \(key)\n: [\(list)]", skipsPlaceholders: true)
        #expect(file.skipped.contains(" and 7 more ") && file.skipped.count < key.count)
    }
}
