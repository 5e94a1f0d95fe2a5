import Keyring
import Testing

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// A restore sets the policy of a secret that a client has changed since the restore created it.
struct RestorationTests {
    let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture()
        _ = try fixture.create("s")
    }

    private func restorePolicy() throws -> Outcome {
        try fixture.apply(
            Mutation(
                account: StoreFixture.account, at: fixture.now, keyTerm: fixture.store.keyring.currentTerm,
                level: .v0_10, permit: .restoration, command: .putResourcePolicy(.of("s"), policy: "restored")))
    }

    @Test func aClientsPolicyIsKept() throws {
        _ = try fixture.apply(.putResourcePolicy(.of("s"), policy: "newer"))
        #expect(try restorePolicy() == .failed(.accessChanged))
        #expect(try fixture.store.secrets.policy(at: .of("s"))?.policy == "newer")
    }

    @Test func aSecretThatIsScheduledForDeletionGetsItsPolicy() throws {
        _ = try fixture.apply(.deleteSecret(.of("s"), .afterWindow(days: 7)))
        _ = try restorePolicy()
        #expect(try fixture.store.secrets.policy(at: .of("s"))?.policy == "restored")
    }
}
