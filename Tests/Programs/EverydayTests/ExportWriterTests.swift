import AWSClient
import CommandLine
import Crypto
import JSON
import SecretReader
import SeededRandom
import Testing

@testable import Everyday
@testable import Import

struct ExportWriterTests {
    private func variable(_ name: String, _ text: String = "x") -> ExportWriter.Variable {
        .init(name: name, value: FetchedSecretValue(isText: true, bytes: SecretBytes(utf8: text)))
    }

    private func refusal(_ variables: ExportWriter.Variable..., names: VariableName.Style? = nil) -> String {
        let writer = ExportWriter(format: .env, names: names)
        return #expect(throws: CommandFailure.self) { try writer.text(of: variables) }?.description ?? ""
    }

    @Test(arguments: [nil] + EnvironmentDialect.allCases)
    func importReadsEachDialectBack(dialect: EnvironmentDialect?) throws {
        var random = SplitMix(seed: 1)
        let alphabet = Array("an0é =#'\"`$\\{}\n\r\t".unicodeScalars)
        var refusedCount = 0
        for _ in 0..<200 {
            let text = (0..<4).compactMap { _ in alphabet.randomElement(using: &random).map(String.init) }.joined()
            let writer = ExportWriter(format: .env, dialect: dialect)
            guard let file = try? writer.text(of: [variable("A", text), variable("B")]) else {
                refusedCount += 1
                continue
            }
            let values = EnvironmentReader.read(file, dialect: dialect).map { try? $0.value.get().unwipedString }
            #expect(values == [text, "x"])
        }
        #expect(refusedCount <= (dialect == .shell || dialect == .compose ? 0 : 120))
    }

    @Test func rawFileSurvivesAWindowsEditor() throws {
        let entries = EnvironmentReader.read(SecretBytes(utf8: "\u{FEFF}A='x' # y \r\n# c\r\nB=\\n"), dialect: .raw)
        #expect(try entries.map { try $0.value.get().unwipedString } == ["'x' # y ", "\\n"])
    }

    @Test func refusalNamesTheOptionsThatWork() {
        #expect(refusal(variable("api-key")).contains("with --names upper or --format json can"))
        #expect(refusal(variable("A", "${\r")).contains("with --dialect (shell, compose) or"))
        #expect(refusal(variable("a-b", "${\r")).contains("with --names upper --dialect (shell, compose) or"))
        #expect(refusal(variable("a-b"), variable("a/b")).contains("with --format json can"))
        #expect(refusal(variable("a-b"), variable("a/b"), names: .upper).contains("'a-b' and 'a/b' map to A_B"))
    }

    @Test(arguments: [ExportFile.Format.env, .properties])
    func nullDoesNotBecomeText(format: ExportFile.Format) {
        var null = variable("A", "null")
        null.member = .null
        let failure = #expect(throws: CommandFailure.self) { try ExportWriter(format: format).text(of: [null]) }
        #expect(failure?.description.contains("with --format json can") == true)
    }

    @Test func guardsApplyToTheConvertedName() {
        #expect(refusal(variable("random"), names: .upper).contains("special variable of bash"))
        #expect(refusal(variable("uid"), names: .upper).contains("bash cannot set"))
        #expect(ExportWriter(format: .env, names: .upper).warning(for: variable("ld-preload")) != nil)
    }
}
