import Testing

@testable import Backups
@testable import State

struct ShippingDelayTests {
    @Test func ofIdentityRowsOnlyLastUsesMayWait() {
        let schema = Schema([])
        let lastUse: UInt8 = 8
        for kind in UInt8.min...UInt8.max {
            let rows = [lastUse, kind].map { ChangeIdentities.Row(key: [$0], content: nil) }
            let command = AccountCommand.changeIdentities(
                ChangeIdentities(basis: .init(account: .nobody, revision: 1), rows: rows))
            #expect(Applier.Entry.isCausedByReads(command, schema: schema) == (kind == lastUse))
        }
    }
}
