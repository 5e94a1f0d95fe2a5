import CommandLine
import Testing

struct LineWrappingTests {
    @Test(arguments: [
        "conclave access request 'a/*' --reason 'It is down. Help'", "'/home/a b/the file'", "export A=b C=d",
        "A=b conclave secret get a", #"{"Effect": "Allow", "Action": "a"}"#, "sudo systemctl restart conclave",
    ])
    func keepsCommandsAndQuotedTextWhole(span: String) {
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
