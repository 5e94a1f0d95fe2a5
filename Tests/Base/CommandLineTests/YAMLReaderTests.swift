import Testing

@testable import CommandLine

@Suite("Reading YAML")
struct YAMLReaderTests {
    private func read(_ text: String) throws -> YAMLValue { try #require(try YAMLReader.read(text, path: "f")) }

    private func refusal(_ text: String) -> String {
        #expect(throws: CommandFailure.self) { try YAMLReader.read(text, path: "f") }?.description ?? ""
    }

    @Test(arguments: ["", "\n", "# a comment\n"])
    func `a file without a document is nil`(text: String) throws {
        #expect(try YAMLReader.read(text, path: "f") == nil)
    }

    @Test func `scalars are read as strings, in file order`() throws {
        let root = try read("---\nmode: 0600\non: no\nescaped: \"a\\0\\u00fc\"\nblock: |\n  x\n...\n")
        #expect(root.pairs?.map(\.key.text) == ["mode", "on", "escaped", "block"])
        #expect(root.pairs?.map(\.value.text) == ["0600", "no", "a\0\u{FC}", "x\n"])
    }

    @Test(
        arguments: ["\r", "\u{85}", "\u{2028}", "\u{2029}"],
        ["# c~b: 2", "b: 2 # c~d: 3", "b: [2,# c~3]", "b: | # c~  d", "b: &x # c~  2", "# c~ ~b: 2", "b: [2 # c~ ]"])
    func `text that a comment seems to contain is refused`(lineBreak: String, line: String) {
        let text = "a: 1\r\n" + line.replacing("~", with: lineBreak) + "\n"
        #expect(refusal(text).hasPrefix("line 2 of 'f' has the invisible"))
    }

    @Test(arguments: [
        "a: 1 # c\r\r\nb: 2", "# c\u{2028}# d\na: 1", "a: 'b #c\u{2028} d'", "a: |\n  # c\u{85}  d\n", "a: 1\rb: 2",
    ])
    func `an unusual line break that hides nothing is accepted`(text: String) throws {
        #expect(try read(text)["a"] != nil)
    }

    @Test func `an alias cannot repeat a long key without bound`() {
        let anchor = "- &k " + String(repeating: "x", count: 400_000) + "\n"
        #expect(refusal(anchor + String(repeating: "- *k : 1\n", count: 50_000)).contains("bytes of keys"))
    }

    @Test func `only plain scalars are null`() throws {
        #expect(
            try read("-\n- ~\n- null\n- 'null'\n- ''\n- []").items?.map(\.isNull) == [
                true, true, true, false, false, false,
            ])
    }

    @Test func `an alias has the value of the latest anchor`() throws {
        #expect(try read("a: &x 1\nb: &x [2, 3]\nc: *x")["c"]?.items?.map(\.text) == ["2", "3"])
    }

    @Test(arguments: [
        ("a: 1\n'a': 2", "line 2: 'a' appears twice"), ("a: &x [*x]", "line 1: found undefined alias"),
        ("a: 1\n---\nb: 2", "line 2: a second document"), ("a: 1\nb: \u{1}", "line 2: control characters"),
    ])
    func `an error names its line`(text: String, expected: String) {
        #expect(refusal(text).hasPrefix("'f' is not valid YAML: \(expected)"))
    }

    @Test(arguments: ["a:_b", "a_: b", "a:\n__b: c", "a:_b\nc: d", "a: 'b'_"])
    func `a no-break space in place of a space is named`(text: String) {
        for space in YAMLValue.noBreakSpaces {
            #expect(refusal(text.map { $0 == "_" ? space : String($0) }.joined()).contains("no-break space"))
        }
    }

    @Test(arguments: ["a:\n  b:\u{A0}c", "a:\n  -\u{A0}b", "a:\n- Note:\u{A0}b", "a:\n  [b,\u{A0}c]"])
    func `a no-break space that may be text is refused`(text: String) {
        #expect(refusal(text).hasPrefix("line 2 of 'f' has a no-break space"))
    }

    @Test(arguments: [
        ("{<<: *a, y: own}", "x=a y=own"), ("{y: own, <<: *a}", "x=a y=own"), ("{<<: [*a, *b]}", "x=a y=a z=b"),
        ("{<<: {<<: *b, z: inner}}", "y=b z=inner"), ("{<<: []}", ""), ("{'<<': text}", "<<=text"),
    ])
    func `a merge key adds the keys that a mapping lacks`(mapping: String, expected: String) throws {
        let pairs = try #require(try read("a: &a {x: a, y: a}\nb: &b {y: b, z: b}\nc: \(mapping)")["c"]?.pairs)
        let assignments = pairs.map { "\($0.key.text ?? "")=\($0.value.text ?? "")" }
        #expect(assignments.joined(separator: " ") == expected)
    }

    @Test(arguments: ["", "dev", "[dev]", "[[{a: b}]]"])
    func `a merge key takes only mappings`(value: String) {
        #expect(refusal("a: b\n<<: \(value)").contains("other than a mapping in line 2"))
    }

    @Test func `a merged key is not a mapping's own`() throws {
        #expect(try read("<<: {a: 1}\nb: 2").firstOwnKey?.text == "b")
    }

    @Test func `merge keys cannot multiply the size of a file`() {
        let keys = (0..<500).map { "k\($0): v" }.joined(separator: ", ")
        let emptyMappings = String(repeating: "{}, ", count: 500)
        for source in ["{\(keys)}", "[\(emptyMappings)]"] {
            #expect(
                refusal("- &a \(source)\n" + String(repeating: "- <<: *a\n", count: 500)).contains("merges more than"))
        }
    }

    @Test func `deep nesting is refused, also through aliases`() throws {
        let depth = YAMLReader.depthMax
        #expect(try read(String(repeating: "[", count: depth) + String(repeating: "]", count: depth)).items?.count == 1)
        #expect(refusal(String(repeating: "[", count: 500_000)).contains("nested"))
        #expect(refusal("- &a x\n" + String(repeating: "- &a [*a, *a]\n", count: 50_000)).contains("nested"))
    }
}
