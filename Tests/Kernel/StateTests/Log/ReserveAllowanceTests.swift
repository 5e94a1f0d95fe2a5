import Testing

@testable import State
@testable import StateSupport

struct ReserveAllowanceTests {
    @Test func `accounts share one limit per kind, and other kinds keep their allowance`() throws {
        var allowance = ReserveAllowance()
        let entry = (64 << 10) - ReserveAllowance.overheadByteCount
        var taken: [Int] = []
        for number in 1...6 {
            let account = try #require(AccountID("00000000000\(number)"))
            taken.append((0..<100).count { _ in allowance.tryCharge(entryByteCount: entry, for: .policy, of: account) })
        }
        #expect(taken == [32, 32, 32, 32, 0, 0])
        let isCredentialAllowed = allowance.tryCharge(entryByteCount: entry, for: .credential, of: StoreFixture.account)
        #expect(isCredentialAllowed)
    }
}
