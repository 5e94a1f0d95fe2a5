import ByteCodec
import KMS
import Keyring
import Replicas
import Rotation
import Testing

@testable import Crypto
@testable import Exposure
@testable import LMDB
@testable import ParameterStore
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// The state has a secret whose value cannot be decrypted, a secret and a parameter whose rows cannot, and after all of
/// them an intact parameter.
struct DamagedValueTests {
    private let fixture: StoreFixture
    private let secretARN = SecretReference.of("bad-value").arn.description
    private let parameterARN: String

    init() throws {
        fixture = try StoreFixture(
            schema: Schema([
                KMSState.description, SecretsState.description(observers: []),
                ParameterState.description(observers: []), ReplicasState.description(), RotationState.description,
            ]))
        let store = fixture.store
        let id = ParameterID(account: StoreFixture.account, name: try ParameterName("/intact"))
        parameterARN = id.arn(in: store.scope)
        let time = fixture.now
        let value = ParameterValue(
            encrypting: SecretBytes(utf8: "hunter2"), for: parameterARN, at: time, under: nil, store.keyring)
        let put = ParameterCommand.Put(
            id: id, overwrites: true, previousSettings: nil,
            settings: ParameterSettings(type: .string, tier: .standard, dataType: .text), value: value, author: "ann",
            description: nil, policies: nil, tags: [])
        try fixture.apply(.parameters(.put(put)), at: time)
        // The fixture stores no valid ciphertext.
        _ = try fixture.create("bad-value", token: String(repeating: "a", count: 32))
        let garbage = [UInt8](repeating: 7, count: 80)
        let prefix = StateKeys.account(StoreFixture.account).array
        let (secretKey, parameterKey) = (prefix + Array("bad-row".utf8), prefix + Array("/bad-row".utf8))
        try store.environment.write { txn in
            try store.tables.secrets.raw.put(secretKey.span.bytes, garbage.span.bytes, in: &txn)
            try store.tables[.parameters].raw.put(parameterKey.span.bytes, garbage.span.bytes, in: &txn)
        }
    }

    private let badRows = ["the secret 'bad-row' of 123456789012", "the parameter '/bad-row' of 123456789012"]

    @Test func scanNamesEachDamagedResourceAndContinues() throws {
        var result = ValueSearchResult()
        var scan = ValueScan(for: try #require(ValueMatcher(SecretBytes(utf8: "hunter2"))), in: fixture.store) {
            result = $0
            return true
        }
        try scan.run()
        #expect(result.matches.map(\.arn) == [parameterARN])
        #expect(Set(result.notSearched.map(\.subject)) == Set(badRows + ["the secret 'bad-value' of 123456789012"]))
        #expect(result.notSearched.contains { $0.isFailure })
    }

    @Test func exposedValuesNameADamagedOneAndListTheOthers() {
        let accessed = AccessedVersions(anyVersionUntil: fixture.now, lastAccessedAt: fixture.now)
        let found = fixture.store.exposure.exposedValues([secretARN: accessed, parameterARN: accessed]) { _ in true }
        #expect(found.values.mapValues(\.state) == [parameterARN: .current])
        #expect(found.unreadableARNs == [secretARN])
    }

    @Test func resourcesOfAnAccountIncludeThoseAfterADamagedRow() throws {
        let found = try fixture.store.exposure.resourceARNs(
            of: StoreFixture.account, createdUntil: fixture.now, includesParameters: true)
        #expect(found.arns == [secretARN, parameterARN])
        #expect(found.unreadable == badRows)
    }
}
