import CommandLine
import SecretReader
import Testing

struct ProjectVariableTests {
    private func variables(_ entry: String) throws -> [ProjectVariable] {
        try ProjectFile(text: "environments:\n  dev:\n    env:\n      \(entry)\n", path: "p").environments[0].variables
    }

    @Test(arguments: ["", "010", "1.10", "no", "a#b", "$HOME", "https://example.org/a#b", "a {{ .Values.b }}"])
    func aLiteralStaysAsWritten(text: String) throws {
        let variable = try #require(try variables("A: \(text)").first)
        #expect(variable.text == text)
        #expect(try variable.check(folders: ["dev/"]).isEmpty)
    }

    @Test(arguments: [
        ("A: {{secret:a}}", "into quotes"), ("A: {{secret:a}}/b", "into quotes"), ("A: [hunter2]", "into quotes"),
        ("A: !hunter2", "YAML tag"), ("A: null", "is null"), ("A: \"\\0\"", "NUL"), ("- A=hunter2", "is not a map"),
        ("A=hunter2: b", "no variable's name"), ("'': b", "no variable's name"), ("A: '{{secret:a'", "not closed"),
        ("A: '{{secert:a}}'", "resembles a placeholder"), ("A: dev/db#password", "resembles a reference"),
        ("A: ssm:/a", "resembles a reference"), ("A: secret:a", "resembles a reference"),
    ])
    func aMistakeNamesItsCauseAndNoValue(entry: String, cause: String) {
        let error = #expect(throws: CommandFailure.self) {
            try variables(entry).map { try $0.check(folders: ["dev/"]) }
        }
        let message = error?.description ?? ""
        #expect(message.contains(cause) && message.contains("line ") && !message.contains("hunter2"))
    }

    @Test(arguments: ["owner/repository#main", "dev/KEY", "${HOME}/data"])
    func textThatMayBeForTheProgramGetsAWarning(text: String) throws {
        let warnings = try variables("A: '\(text)'").flatMap { try $0.check(folders: ["dev/"]) }
        #expect(warnings.count == 1 && warnings.allSatisfy { $0.hasPrefix("line 4 of 'p'") && $0.contains("!!str") })
    }

    @Test(arguments: ["ssm:/a", "dev/db#password", "dev/KEY", "${HOME}/data"])
    func aTagKeepsTextThatResemblesAReference(text: String) throws {
        let variable = try #require(try variables("A: !!str \(text)").first)
        #expect(variable.text == text)
        #expect(try variable.check(folders: ["dev/"]).isEmpty)
    }

    @Test func aliasesCountTowardsTheLimit() {
        let half = String(repeating: "x", count: ProjectFile.variableByteCountMax / 2)
        #expect(throws: CommandFailure.self) { try variables("{A: &a \(half), B: *a}") }
    }
}
