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
