import CommandLine
import SecretReader
import Testing

@testable import Import

struct ProjectFileTests {
    private func refusal(_ text: String, environment: String? = nil) -> String {
        let error = #expect(throws: CommandFailure.self) {
            try ProjectFile(text: text, path: "p").environment(named: environment)
        }
        return error?.description ?? ""
    }

    private func adding(_ folder: String, to text: String? = nil) throws -> ProjectFileUpdate {
        try ProjectFileUpdate(adding: folder, as: .folders, to: text.map { try ProjectFile(text: $0, path: "p") })
    }

    @Test(arguments: [
        "endpoint-url", "profile", "config", "ca-bundle", "command", "env-file", "keep-credentials", "mask",
    ])
    func otherKeysAreRefusedAtBothLevels(key: String) {
        for indentation in ["", "    "] {
            let error = refusal("environments:\n  dev:\n    folders: a/\n\(indentation)\(key): x")
            #expect(error.hasPrefix("'\(key)' (line 4 of 'p') is not allowed") && error.contains("names, nulls"))
        }
    }

    @Test(arguments: [
        ("", "has no environments"), ("A=hunter2", "has no environments"),
        ("environments: [dev]", "has no environments"),
        ("environments: {dev: }", "selects nothing"), ("environments: {dev: {folders: []}}", "selects nothing"),
        ("environments: {dev: {secrets: {PATH: a}}}", "only --env"), ("names: lower", "one of: upper, keep"),
        ("override: 1", "one of: true, false"), ("[a]: b", "as a key"),
        ("default: dev\nenvironments: {prod: {folders: a/}}", "(line 1 of 'p') must be one of: prod"),
        ("environments: {prod: {folders: a/}}", "no 'default'; give --environment with one of: prod (line 1)"),
    ])
    func aMistakeNamesItsCause(text: String, reason: String) {
        #expect(refusal(text).contains(reason) && !refusal(text).contains("hunter2"))
    }

    @Test(arguments: ["dev", "local", "prod", "live", "null", "@a", "-"])
    func onlyDevelopmentBecomesTheDefault(name: String) throws {
        let file = try adding("\(name)/shop/").file
        #expect(file.defaultName == (["dev", "local"].contains(name) ? name : nil))
        #expect(try file.environment(named: name).sources.map { $0.setting.text } == ["\(name)/shop/"])
    }

    @Test(arguments: [
        ("shop/stg/", "stg"), ("acme/shop/Prod2/", "Prod2"), ("prod-eu/dev/", "prod-eu"), ("products/qa/", "qa"),
        ("blue/shop/", "blue"),
    ])
    func theEnvironmentMayFollowTheApplication(folder: String, name: String) throws {
        let file = try adding("shop/dev/", to: adding(folder).file.text).file
        #expect(file.environments.map { $0.name } == [name, "dev"] && file.defaultName == "dev")
    }

    @Test(arguments: ["\n", "\r\n"])
    func anUpdateKeepsCommentsAndLayout(lineEnd: String) throws {
        let before = ["# shop", "environments:", "    prod: # careful", "# old", "        folders: prod/shop/*"]
        let after = ["", "# shared", "names: upper", "override: false"]
        let added = ["    dev:", "      folders: [dev/shop/]", "default: dev"]
        let text = try adding("dev/shop/", to: (before + after).joined(separator: lineEnd)).file.text
        #expect(text == (before + added + after).joined(separator: lineEnd))
        #expect(try !adding("prod/shop/", to: text).isChanged)
    }

    @Test(arguments: [
        "environments: {prod: {folders: a/}}", "environments:\n  dev:\n    folders: dev/other/",
        "environments:\n  prod:\n    env:\n      A: |+\n        a\n\n",
    ])
    func anUpdateThatCannotOnlyAddIsRefused(text: String) {
        let error = #expect(throws: CommandFailure.self) { try adding("dev/shop/", to: text) }
        #expect(error?.description.contains("add folders: [dev/shop/]") == true)
    }
}
