import HTTPClient
import Crypto
import SecretReader
import Testing

@testable import Launcher

struct SecretVariablesTests {
    private let value = SecretBytes(utf8: "hunter2")

    private func entry(_ name: String, from origin: String = "a member", kind: SecretVariables.Entry.Kind = .member)
        -> SecretVariables.Entry
    {
        SecretVariables.Entry(name: name, value: value, origin: origin, kind: kind)
    }

    @Test(arguments: [
        ("password", "PASSWORD"), ("db-url", "DB_URL"), ("db/read.only", "DB_READ_ONLY"), ("2fa", "_2FA"),
        ("a=b\0", "A_B_"), ("straße", "STRA_E"),
        ("BASH_FUNC_ls%%", "BASH_FUNC_LS__"),
    ])
    func namesBecomeValidShellVariables(name: String, variable: String) {
        #expect(VariableName.derived(from: name) == variable && VariableName.isValid(variable))
    }

    @Test(arguments: [
        "LD_PRELOAD", "ld.preload", "node-options", "https_proxy", "path", "AWS_ENDPOINT_URL_S3", "_java_options",
    ])
    func bulkExportSkipsProtectedVariables(name: String) throws {
        var variables = SecretVariables(inheritedNames: [])
        try variables.addGroup([entry(name)])
        #expect(variables.values.isEmpty && variables.warnings.count == 1)
    }

    @Test(arguments: ["LD_PRELOAD", "https_proxy", "npm_config_script-shell"])
    func noOptionLiftsTheProtection(name: String) throws {
        var variables = SecretVariables(
            inheritedNames: [], rules: VariableRules(names: .keep, overridesInherited: true))
        try variables.addGroup([entry(name)])
        #expect(variables.values.isEmpty && variables.warnings.count == 1)
    }

    @Test(arguments: ["LDAP_PASSWORD", "PATHS", "GIT_TOKEN", "AWS_SECRET_ACCESS_KEY", "ENVIRONMENT"])
    func similarNamesAreNotProtected(name: String) { #expect(!VariableName.isProtected(name)) }

    @Test func anExplicitVariableOverridesConflictingMembers() throws {
        var variables = SecretVariables(inheritedNames: ["PATH"])
        try variables.set(entry("PATH", kind: .explicit))
        try variables.addGroup(["path", "Path"].map { .init(name: $0, value: SecretBytes(utf8: "other"), origin: $0) })
        #expect(variables.values["PATH"] === value && variables.warnings.isEmpty)
    }

    @Test func twoMembersMappingToOneVariableAreRefused() throws {
        var variables = SecretVariables(inheritedNames: [])
        let failure = #expect(throws: ClientFailure.self) {
            try variables.addGroup([entry("db-url", from: "the first"), entry("db_url", from: "the second")])
        }
        #expect(failure?.description.hasPrefix("the first and the second both map to DB_URL") == true)
        #expect(throws: ClientFailure.self) { try variables.addGroup([entry("")]) }
    }

    @Test func changedAddedAndRemovedVariablesAreDetected() throws {
        var old = SecretVariables(inheritedNames: [])
        var new = SecretVariables(inheritedNames: [])
        for (name, text) in ["SAME": "1", "CHANGED": "1", "GONE": ""] {
            try old.set(.init(name: name, value: SecretBytes(utf8: text), origin: ""))
        }
        for (name, text) in ["SAME": "1", "CHANGED": "2", "NEW": ""] {
            try new.set(.init(name: name, value: SecretBytes(utf8: text), origin: ""))
        }
        #expect(old.names(differingIn: new) == ["CHANGED", "GONE", "NEW"])
    }
}
