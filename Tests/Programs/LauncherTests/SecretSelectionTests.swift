import AgentConfig
import CommandLine
import Testing

@testable import Launcher

struct SecretSelectionTests {
    private func refusal(_ make: () throws -> SecretSelection) -> String {
        #expect(throws: CommandFailure.self) { try make() }?.description ?? ""
    }

    @Test(arguments: ["\n", "\r\n"])
    func aFileMayUseCommentsQuotesAndExport(lineEnd: String) throws {
        let lines = [
            "# the database", "", "A=db#password # a comment", "export B = 'db#two words'",
            #"  C="db:user:AWSPREVIOUS:" #"#, "d=key",
        ]
        let expected = [
            VariableAssignment(variable: "A", reference: ValueReference(id: "db", member: "password")),
            VariableAssignment(variable: "B", reference: ValueReference(id: "db", member: "two words")),
            VariableAssignment(
                variable: "C", reference: ValueReference(id: "db", member: "user", stage: "AWSPREVIOUS")),
            VariableAssignment(variable: "d", reference: ValueReference(id: "key")),
        ]
        let named = try SecretSelection(files: [("app.env", lines.joined(separator: lineEnd))]).explicitAssignments
        #expect(named.map { VariableAssignment(variable: $0.variable, reference: $0.reference) } == expected)
        #expect(named.map(\.location) == (3...6).map { "line \($0) of 'app.env'" })
    }

    @Test(arguments: [
        ("hunter2", "has no '='"), ("1A=hunter2", "variable's name"), ("hunter2!=x", "variable's name"),
        ("=hunter2", "variable's name"),
        ("A='hunter2", "unclosed quote"), ("A=hunter2 more", "more than one word"),
        ("A='hunter2'#x", "more than one word"),
        ("A=", "name or ARN"), ("A=hunter2#", "no member"), ("A=hunter2::::", "too many colons"),
        ("A=hunter2$", "looks like a value"), ("A=redis://hunter2@host/0", "looks like a value"),
        ("A=a:b:c:hunter2", "looks like a value"),
        ("A=hunter2" + String(repeating: "x", count: 506), "looks like a value"),
    ])
    func aBadLineIsReportedWithoutItsContent(line: String, cause: String) {
        let text = refusal { try SecretSelection(files: [("app.env", "OK=db\r\n\r\n\(line)\r\n")]) }
        #expect(text.contains("line 3 of 'app.env'") && text.contains(cause) && !text.contains("hunter2"), "\(text)")
    }

    @Test func laterFilesOverrideEarlierOnesAndFlagsOverrideFiles() throws {
        let selection = try SecretSelection(
            env: ["C=flag"], files: [("1", "A=first\nB=first\nC=first"), ("2", "B=second\nC=second")])
        #expect(selection.references.map(\.source.id) == ["first", "second", "flag"])
    }

    @Test func groupsKeepTheOrderOfTheCommandLineAndTheLastRepetitionCounts() throws {
        let arguments = ["run", "--prefix", "a/", "--secret=db", "--prefix=ssm:/b", "--prefix", "a/", "--", "--secret"]
        let options = SecretSelection.groupOptions(
            secrets: ["db"], prefixes: ["a/", "ssm:/b", "a/"], orderedAsIn: arguments)
        let groups = try SecretSelection(groups: options).groups
        #expect(groups == [.members(ValueReference(id: "db")), .parameterPath("/b/"), .folder("a/")])
    }

    @Test func invalidSelectionsAreRefused() {
        #expect(refusal { try SecretSelection(env: ["A=one", "A=two"]) }.contains("sets A twice"))
        #expect(
            refusal { try SecretSelection(files: [("app.env", "A=one\nA=two")]) }.contains("'app.env' sets A twice"))
        #expect(refusal { try SecretSelection(files: [("app.env", "# nothing")]) }.contains("no secret is named"))
        #expect(refusal { try SecretSelection(groups: [.secret("db#password")]) }.contains("names one member"))
        #expect(refusal { try SecretSelection(groups: [.prefix("prod")]) }.contains("end it with '/'"))
    }
}
