import Keyring

@testable import Crypto
@testable import LMDB
@testable import ParameterStore
@testable import State
@testable import StateSupport

extension ParameterID {
    static func of(_ name: String) throws -> ParameterID {
        ParameterID(account: StoreFixture.account, name: try ParameterName(name))
    }
}

extension ParameterSettings {
    static let plain = ParameterSettings(type: .string, tier: .standard, dataType: .text)
    static let advanced = ParameterSettings(type: .string, tier: .advanced, dataType: .text)
}

extension Outcome {
    static func refused(_ failure: ParameterFailure) -> Outcome { .failed(.parameter(failure)) }
    static func answered(_ answer: ParameterAnswer) -> Outcome { .answer(answer) }
}

extension StoreFixture {
    @discardableResult
    func change(_ command: ParameterCommand, at time: Timestamp? = nil) throws -> Outcome {
        try apply(.parameters(command), at: time)
    }

    func parameter(_ name: String) throws -> ParameterRecord? { try store.parameters.parameter(.of(name)) }

    /// Puts a parameter as a proposer with up-to-date state would. `edit` can alter the command first.
    @discardableResult
    func write(
        _ name: String, _ text: String = "v", by keyring: Keyring? = nil,
        _ edit: (inout ParameterCommand.Put) -> Void = { _ in }
    ) throws
        -> Outcome
    {
        let id = try ParameterID.of(name)
        let time = now
        let former = try parameter(name)?.currentVersion.settings
        let value = ParameterValue(
            encrypting: SecretBytes(utf8: text), for: id.arn(in: store.scope), at: time, under: nil,
            keyring ?? store.keyring)
        var put = ParameterCommand.Put(
            id: id, overwrites: true, previousSettings: former, settings: former ?? .plain, value: value, author: "ann",
            description: nil, policies: nil,
            tags: [])
        edit(&put)
        return try change(.put(put), at: time)
    }

    /// The values of all retained versions, oldest first.
    func history(_ name: String) throws -> [String] {
        guard let record = try parameter(name) else { return [] }
        return try store.environment.read { txn in
            try record.retainedVersions.compactMap { number in
                try store.parameters.version(number, of: record, in: txn)?.plaintext(
                    of: record.id.arn(in: store.scope), under: nil, store.keyring
                ).unwipedString
            }
        }
    }
}
