import HTTPClient
import Crypto
import Testing

@testable import Launcher

struct SecretVariablesTests {
    private let value = SecretBytes(utf8: "hunter2")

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
        "taken",
    ])
    func bulkExportSkipsProtectedAndInheritedVariables(name: String) throws {
        var variables = SecretVariables(inheritedNames: ["TAKEN"])
        try variables.setDerived(value, as: name, from: "a member")
        #expect(variables.values.isEmpty && variables.warnings.count == 1)
    }

    @Test(arguments: ["LDAP_PASSWORD", "PATHS", "GIT_TOKEN", "AWS_SECRET_ACCESS_KEY", "ENVIRONMENT"])
    func similarNamesAreNotProtected(name: String) { #expect(!VariableName.isProtected(name)) }

    @Test func anExplicitVariableOverridesConflictingMembers() throws {
        var variables = SecretVariables(inheritedNames: ["PATH"])
        try variables.set("PATH", to: value, from: "a secret")
        for name in ["path", "Path"] { try variables.setDerived(SecretBytes(utf8: "other"), as: name, from: name) }
        #expect(variables.values["PATH"] === value && variables.warnings.isEmpty)
    }

    @Test func twoMembersMappingToOneVariableAreRefused() throws {
        var variables = SecretVariables(inheritedNames: [])
        try variables.setDerived(value, as: "db-url", from: "the first")
        let failure = #expect(throws: ClientFailure.self) {
            try variables.setDerived(value, as: "db_url", from: "the second")
        }
        #expect(failure?.description.hasPrefix("the first and the second both map to DB_URL") == true)
        #expect(throws: ClientFailure.self) { try variables.setDerived(value, as: "", from: "the third") }
    }

    @Test func changedAddedAndRemovedVariablesAreDetected() throws {
        var old = SecretVariables(inheritedNames: [])
        var new = SecretVariables(inheritedNames: [])
        for (name, text) in ["SAME": "1", "CHANGED": "1", "GONE": ""] {
            try old.set(name, to: SecretBytes(utf8: text), from: "")
        }
        for (name, text) in ["SAME": "1", "CHANGED": "2", "NEW": ""] {
            try new.set(name, to: SecretBytes(utf8: text), from: "")
        }
        #expect(old.names(differingIn: new) == ["CHANGED", "GONE", "NEW"])
    }
}
