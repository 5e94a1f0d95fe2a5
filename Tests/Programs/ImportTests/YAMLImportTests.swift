import Testing

@testable import Import

@Suite("Importing YAML")
struct YAMLImportTests {
    @Test(arguments: ["5432", "0", "-1", "1.10", "1.5e+3", "true", "False", "123456789012345678901234567890"])
    func `a nested number or boolean is named, or keeps its type`(text: String) {
        let yaml = "top: \(text)\ndb:\n  a: [\(text)]"
        let (asText, typed) = (ReadFile(.yaml, yaml), ReadFile(.yaml, yaml, keepsTypes: true))
        #expect(asText.values == ["top": text, "db": #"{"a":["\#(text)"]}"#])
        #expect(asText.warnings.hasPrefix("Warning: db.a.0: a number or boolean"))
        #expect(typed.values == ["top": text, "db": #"{"a":[\#(text.lowercased())]}"#] && typed.warnings == "")
    }

    @Test(arguments: ["010", "no", "ON", "12345_54321", "1e3", "0x1F", "+49123", ".5", ".inf", "!!int 010", "!!bool x"])
    func `an ambiguous scalar stays text, and is named`(text: String) throws {
        let file = ReadFile(.yaml, "a: \(text)", secret: "s", keepsTypes: true)
        let written = try #require(text.split(separator: " ").last)
        #expect(file.values == ["s": #"{"a":"\#(written)"}"#] && file.warnings.hasPrefix("Warning: a: stored as text"))
    }

    @Test(
        arguments: [
            ("!!int 5", "5"), ("!!int '5'", "5"), ("!!int -0x1F", "-31"), ("!!int +1_000", "1000"),
            ("!!float .5", "0.5"), ("!!float 1e3", "1e3"), ("!!bool no", "false"), ("!!str 5", #""5""#),
            ("'5'", #""5""#), ("10.0.0.1", #""10.0.0.1""#), ("2026-01-02", #""2026-01-02""#), ("~", "null"),
        ], [false, true])
    func `a certain type needs no option and gets no warning`(scalar: (String, String), keepsTypes: Bool) {
        let file = ReadFile(.yaml, "db:\n  a: \(scalar.0)", keepsTypes: keepsTypes)
        #expect(file.values == ["db": #"{"a":\#(scalar.1)}"#] && file.warnings == "")
    }

    @Test func `an unquoted password is stored exactly, or its line is named`() {
        let marks = (0x21...0x7E).map { Character(Unicode.Scalar(UInt8($0))) }.filter { !$0.isLetter && !$0.isNumber }
        let passwords = marks.filter { !"\"\\~".contains($0) }.flatMap {
            ["\($0)", "\($0)4wO8I", "\($0)\($0)4wO8I", "\($0)4wO8I x", "x \($0)4wO8I", "4wO8I\($0)"]
        }
        // A lone bracket is refused with the line in which the file ends.
        for password in passwords + ["{4wO8I}", "{4wO8I,x}", "{x:4wO8I}", "[4wO8I]", ">2", "|-"]
        where password != "[" && password != "{" {
            let file = ReadFile(.yaml, "# 😀\r\ndb:\r  é-password: \(password)\n")
            let message = file.error + file.warnings
            #expect(file.values["db"] == #"{"é-password":"\#(password)"}"# || message.contains("line 3"), "\(password)")
            #expect(!message.contains("4wO8I"))
        }
    }

    @Test func `ordinary syntax gets no warning`() {
        let file = ReadFile(
            .yaml,
            "a: &a x # c\nb: &b #c\n  c: *a\n  d:\n  hosts: [h]\n  e: {f: g, h: ''} #c\n  i: 'j' #c\n  k: |\n    l")
        #expect(file.values.count == 2 && file.warnings == "")
    }

    @Test func `a manifest gets warnings only for its data, which stays text`() {
        let file = ReadFile(
            .kubernetes, "kind: Secret #c\nmetadata: {name: n}\nstringData:\n  a: pa #1\n  b: !!int 5\ndata: {b: YQ==}")
        #expect(file.values == ["n/a": "pa", "n/b": "5"])
        #expect(file.warnings.hasPrefix("Warning: line 4: YAML reads #") && file.warnings.contains("n/b: in both"))
    }

    @Test func `a no-break space in place of any space is named`() {
        let yaml =
            "--- \na: b \ndb: \n  user: 'u' #c\n  list:\n    - x #c\n    - k: v\n  flow: {a: b, c: [d, e]}\n \nz: y"
        #expect(ReadFile(.yaml, yaml).values.count == 3)
        for index in yaml.indices where yaml[index] == " " {
            let changed = yaml[..<index] + "\u{A0}" + yaml[index...].dropFirst()
            let file = ReadFile(.yaml, String(changed))
            #expect((file.error + file.warnings).contains("no-break space"), "\(changed.debugDescription)")
        }
        #expect(ReadFile(.yaml, "db:\n  password:\u{A0}x").warnings.contains("line 2: a no-break space"))
        #expect(ReadFile(.yaml, "a:\n- Note:\u{A0}x").values == ["a": "[\"Note:\u{A0}x\"]"])
    }

    @Test(arguments: [("a:\n\tb: c", "not tabs"), ("```yaml\na: b\n```", "Markdown"), ("a: [b\nc: d", "from line 1")])
    func `a syntax error names its cause`(yaml: String, cause: String) {
        #expect(ReadFile(.yaml, yaml).error.contains(cause))
    }

    @Test func `a no-break space inside text is kept`() {
        let file = ReadFile(.yaml, "#\u{A0}c\na: Note:\u{A0}x\nb: '\u{A0}'\nc: |\n  \u{A0}x\nd:\n- 5\u{A0}kg")
        #expect(file.values == ["a": "Note:\u{A0}x", "b": "\u{A0}", "c": "\u{A0}x\n", "d": "[\"5\u{A0}kg\"]"])
        #expect(file.warnings == "")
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

    @Test func `a warning is bounded, and counts what it omits`() {
        let key = String(repeating: "k", count: 30_000)
        let file = ReadFile(.yaml, "? \(key)\n: [\(String(repeating: "1,", count: ImportWarnings.placesMax + 7))]")
        #expect(file.warnings.contains(" and 7 more: ") && file.warnings.count < key.count)
    }
}
