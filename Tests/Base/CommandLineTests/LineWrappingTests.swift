import CommandLine
import Testing

struct LineWrappingTests {
    @Test(arguments: [
        "Request it: conclave access request 'a/*' --reason TEXT", "Try A=b /usr/bin/conclave secret get a again.",
        "Then run: rm -r /a", "Write it, for example: echo a > b", "Restart it: sudo systemctl restart conclave",
        "conclave run: error: it is denied. Request it: conclave access request a",
    ])
    func wrapsNoLineThatAdvisesACommand(line: String) {
        #expect(LineWrapping.wrap(line, to: 10) == line)
        #expect(LineWrapping.wrap(line, after: "Fix: ", to: 10) == "Fix: " + line)
    }

    @Test func wrapsProseAfterTheLabelOfRun() {
        #expect(LineWrapping.wrap("conclave run: error: it ended", to: 20) == "conclave run: error:\n  it ended")
    }

    @Test(arguments: ["'/home/a b/the file'", "'helm upgrade a b'", #""It is down. Help""#])
    func keepsQuotedTextWhole(span: String) {
        let line = "The node's check failed, so try this: \(span). Then look again."
        for width in 1...120 {
            let wrapped = LineWrapping.wrap(line, to: width)
            #expect(wrapped.contains(span) && wrapped.replacing("\n  ", with: " ") == line)
        }
    }

    @Test func wrapsProseAt100ColumnsAndOnlyInATerminal() {
        let line = String(repeating: "word ", count: 60) + "end"
        #expect(LineWrapping.wrap(line, to: 200).split(separator: "\n").allSatisfy { $0.count <= 100 })
        #expect(LineWrapping.wrap(line, to: nil) == line)
        #expect(LineWrapping.wrap("  " + line, to: 80) == "  " + line)
    }

    @Test func cellThatDoesNotFitGoesBelowItsRow() {
        let table = TextTable.text(["NAME", "NOTE"], [["a", "short"], ["b", "a longer note"]], width: 16)
        #expect(table == "NAME  NOTE\na     short\nb\n  NOTE: a longer\n        note\n")
    }
}
