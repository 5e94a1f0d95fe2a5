import AuditRecords
import Foundation
import Testing

@testable import API
@testable import Audit
@testable import Operator
@testable import conclave

struct AuditActionTests {
    private let actions = Conclave.auditActions.map { $0.rawValue }
    private let operations = Conclave.services.flatMap(\.operations).map { $0.name }

    /// The action names in the table of the manual's section "What is on record".
    private func documentedActions() throws -> Set<String> {
        let page = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../docs/run/audit.md")
        let rows = try String(contentsOf: page, encoding: .utf8).split(separator: "\n")
            .drop { $0 != "## What is on record" }.drop { !$0.hasPrefix("|") }.prefix { $0.hasPrefix("|") }
        return Set(rows.flatMap { $0.matches(of: /`([A-Z][A-Za-z]+)`/) }.map { String($0.1) })
    }

    @Test func `the manual lists every declared action`() throws {
        #expect(try Set(actions).subtracting(documentedActions()) == [])
    }

    @Test func `the manual lists only declared actions and operations`() throws {
        #expect(try documentedActions().subtracting(actions + operations) == [])
    }

    @Test func `a mistyped action gets a hint, and a declared one does not`() {
        let setting = TrailSetting(isOff: false, actions: operations, otherActions: actions)
        #expect(setting.typoHint(about: "PromoteRegion") == nil)
        #expect(
            setting.typoHint(about: "PromoteRegoin")
                == "'PromoteRegoin' is not an action that Conclave knows. Did you mean PromoteRegion?")
    }

    @Test func `there is no hint if an older node supplies only its operations`() throws {
        let json = Data(#"{"isOff":false,"actions":["GetSecretValue"]}"#.utf8)
        #expect(try JSONDecoder().decode(TrailSetting.self, from: json).typoHint(about: "PromoteRegion") == nil)
    }
}
