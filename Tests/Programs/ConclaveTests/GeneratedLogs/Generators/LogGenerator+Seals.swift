import Seals
import State

@testable import Keyring

extension LogGenerator {
    func generateSeals() throws {
        let propose = proposer(of: SealCommand.self)
        let recipient = SealRecipient(bytes: bytes(32))
        let key = ExternalKey(
            endpoint: "https://kms.example", region: "us-east-1", keyID: uniqueName(), credentialsFile: nil,
            authoritiesFile: nil)
        let label = SealLabel(name: commonName(), source: .kms(key, ciphertext: bytes()))
        try propose(80, .setOwnSeals(activeNode().id, pick([[], [Seal(.initial, recipient: recipient)]])))
        try propose(60, .addShared(Seal(label, recipient: recipient)))
        try propose(50, .removeShared(name: commonName()))
        try propose(50, .close(number: number(1...99)))
    }
}
