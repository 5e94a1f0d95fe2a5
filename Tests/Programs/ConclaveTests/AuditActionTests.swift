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
}
