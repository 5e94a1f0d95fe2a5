import Keyring
import Requests

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

extension StoreFixture {
    /// A state of every kind of row, larger than one frame.
    static func rich(
        keyring: Keyring, layout: FeatureLevel = .newest, seed: UInt64 = 1, mutations count: Int = 300,
        largeValues: Int = 0
    ) throws -> StoreFixture {
        let fixture = try StoreFixture(keyring: keyring, layout: layout)
        var generator = CommandGenerator(seed: seed, keyTerm: keyring.currentTerm)
        try fixture.apply((0..<count).map { _ in generator.mutation() })
        try fixture.apply(
            (0..<largeValues).map { number in
                var version = NewVersion.of("v1", "", in: "large\(number)")
                version.value.ciphertext = [UInt8](repeating: UInt8(number), count: 260_000)[...]
                return Mutation(
                    id: ProposalID(high: .max, low: UInt64(number)), account: account, at: start,
                    keyTerm: keyring.currentTerm,
                    command: .createSecret(CreateSecret(secret: .of("large\(number)"), version: version)))
            })
        return fixture
    }
}
