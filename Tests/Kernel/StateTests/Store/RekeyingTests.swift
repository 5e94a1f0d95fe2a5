import ByteCodec
import Foundation
import Keyring
import Logging
import Requests
import Testing

import struct Raft.NodeID

@testable import Crypto

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// Tests key rotation on a store with a keyring file. The simulated leader does not wait for other nodes.
final class RekeyingTests {
    private let path = FileManager.default.temporaryDirectory.appendingPathComponent(
        "keyring-" + Keyring.randomIdentifier()
    ).path
    private let keyring = Keyring.forTesting()
    /// The keyring of a proposer that has not seen any key rotation.
    private let oldKeys: Keyring
    private let fixture: StoreFixture
    private let account = StoreFixture.account.description
    private var state: Rekeying { get throws { try fixture.store.rekeying() } }

    init() throws {
        oldKeys = keyring.copy()
        fixture = try StoreFixture(keyring: keyring)
        try fixture.createClusterWithSealedKey()
        try fixture.apply(.createAccount)
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    private func createMutation(_ name: String, encryptedFor other: String? = nil, keyTerm: UInt32 = 1) -> Mutation {
        let arn = SecretReference.of(other ?? name).arn
        let cipher = ValueCipher(oldKeys)
        let version = cipher.newVersion(VersionID("v1"), (.binary, .random(count: 7)), of: arn, at: fixture.now)
        let command = Command.createSecret(CreateSecret(secret: .of(name), version: version))
        return Mutation(account: StoreFixture.account, at: fixture.now, keyTerm: keyTerm, command: command)
    }

    private func canDecrypt(_ name: String) throws -> Bool {
        let stored = try fixture.store.secrets.value(at: .of(name), VersionSelector()).get()
        return try keyring.decrypt(stored.value, for: stored.version.context).count == 7
    }

    private func advance() throws -> Outcome { try fixture.advanceRekeying() }

    private func rotate(until isReached: (Rekeying) -> Bool = { $0.phase == .idle }) throws {
        try fixture.rekey(keyFile: path, until: isReached)
    }

    private func sweepAll() throws { try rotate { $0.phase == .rewrapping && $0.sweepCursor == nil } }

    @Test func anotherNodeReachesTheSameRows() throws {
        let names = (0..<250).map { "secret-\($0)" }
        for name in names { try fixture.apply(createMutation(name)) }
        try rotate { $0.phase == .spreading }
        let exported = keyring.exportForMember()
        let adopted = oldKeys.copy()
        #expect(throws: KeyringError.notAuthentic) {
            try Keyring.forTesting().importKeys(exported, term: 2, at: self.path)
        }
        #expect(throws: KeyringError.notAuthentic) { try adopted.importKeys(exported, term: 3, at: self.path) }
        try adopted.importKeys(exported, term: 2, at: path)
        try rotate()
        let other = try StoreFixture(keyring: adopted)
        try other.apply(fixture.log)
        #expect(try other.dump() == fixture.dump())
        #expect(keyring.terms == 2...2)
        for name in names { #expect(try canDecrypt(name)) }
    }

    @Test func aLateValueReopensTheSweep() throws {
        try sweepAll()
        #expect(try fixture.apply(createMutation("late")).failure == nil)
        #expect(try advance() == .failed(.expired))
        try rotate()
        #expect(try canDecrypt("late"))
    }

    @Test func aLateAccessKeyReopensTheSweep() throws {
        try sweepAll()
        let wrapped = Data(oldKeys.wrapCredential(.random(count: 40), accessKeyID: "K", account: account))
            .base64EncodedString()
        let row = ChangeIdentities.Row(
            key: [2, 97], content: Array(#"{"accessKeys":[{"id":"K","wrappedSecret":"\#(wrapped)"}]}"#.utf8))
        let revision = try #require(try fixture.store.identities(of: StoreFixture.account, after: 0)).revision
        try fixture.apply(
            .changeIdentities(
                ChangeIdentities(
                    basis: AuthorizationRevision(account: StoreFixture.account, revision: revision), rows: [row])))
        let written = fixture.index
        try rotate()
        let changed = try #require(
            try fixture.store.identities(of: StoreFixture.account, after: written)?.changedRows.first)
        let renewed = try #require(
            ChangeIdentities.Row(key: changed.key, content: changed.content).wrappedSecrets.first)
        let secret = try keyring.unwrapCredential(renewed.span.bytes, accessKeyID: "K", account: account)
        #expect(secret.count == 40)
    }

    @Test func aValueUnderRetiredKeysIsRefused() throws {
        try rotate { $0.phase == .retiring }
        #expect(try fixture.apply(createMutation("late", keyTerm: 2)) == .failed(.accessChanged))
        #expect(try fixture.record("late") == nil)
    }

    @Test func anEntryUnderRetiredKeysIsIgnoredWhetherOrNotANodeStillHasThem() throws {
        let encoded = createMutation("late", keyTerm: 2).encode()
        let entry = oldKeys.sealLogEntry(encoded.span.bytes)
        try rotate { $0.phase == .forgetting }
        let slow = try StoreFixture(keyring: keyring.copy())
        try slow.apply(fixture.log)
        try keyring.destroyKeys(before: 2, at: path)
        let store = fixture.store
        let index = fixture.index + 1
        #expect(throws: RetiredEntry.self) { try store.openMutation(entry) }
        let applier = Applier(
            stateMachine: store, appliedIndex: fixture.index, logger: Logger(label: "test"), fatal: { _ in })
        applier.enqueue([Applier.Entry(index: index, term: 0, content: .sealed(entry), byteCount: entry.count)])
        applier.close()
        #expect(try slow.apply(slow.store.openMutation(entry)) == .failed(.expired))
        #expect(try slow.dump() == fixture.dump())
    }

    @Test func anUndecryptableValueBlocksTheRotation() throws {
        try fixture.apply(createMutation("damaged", encryptedFor: "other"))
        try rotate { $0.undecryptableRow != nil }
        #expect(try state.undecryptableRow == "a value of \(SecretReference.of("damaged").arn)")
        #expect(try advance() == .failed(.expired))
        try fixture.apply(.deleteSecret(.of("damaged"), .immediately))
        try fixture.apply(.rekey(.requestRotation))
        try rotate()
        #expect(keyring.terms == 3...3, "a request during a rotation causes another rotation")
    }

    @Test func outdatedCommandsAreRefused() throws {
        try rotate { $0.phase == .spreading }
        for command in [
            RekeyCommand.reserveKeyTerm(term: 2), .sweep(.regions),
            .advancePhase(from: try state.phaseStartIndex - 1, nextNode: NodeID(2)),
        ] {
            #expect(try fixture.apply(.rekey(command)) == .failed(.expired))
        }
        _ = try fixture.createToken("t")
        _ = try fixture.admit("second", token: "t")
        #expect(try advance() == .failed(.expired), "the new node was not counted")
    }

    // MARK: Session keys

    private func sessionKeys() throws -> SessionKeys { try fixture.store.sessionKeys().keys }

    private func requestSessionKeyRotation(endsSessions: Bool = false) throws {
        try fixture.apply(.rekey(.requestWithSessionKey(endsSessions: endsSessions)))
    }

    @Test func anAutomaticRotationKeepsTheSessionKey() throws {
        try rotate()
        #expect(try !fixture.dump().contains { $0.key == SessionKeys.prefix })
    }

    @Test func aNewSessionKeyVerifiesBeforeItSigns() throws {
        let first = try sessionKeys().current
        try requestSessionKeyRotation()
        try rotate { $0.phase == .rewrapping }
        let during = try sessionKeys()
        let seed = try keyring.sessionSeed(term: 2)
        #expect(during.current == first && during.next == SessionKeys.Key(number: 2, seed: seed))
        let row = try #require(try fixture.dump().first { $0.key == SessionKeys.prefix }).value
        let term = Keyring.term(ofRecord: row.span.bytes)
        #expect(term == 2, "the old keys never open the new seed")
        try rotate()
        let after = try sessionKeys()
        #expect(after.current == during.next && after.next == nil && after.retired.map(\.key) == [first])
    }

    @Test func aRetiredSessionKeyIsDroppedWhenItsSessionsHaveExpired() throws {
        for (hours, retired) in [(0, [1]), (35, [1, 2]), (2, [2, 3])] as [(Int64, [UInt32])] {
            fixture.now = fixture.now.adding(milliseconds: hours * 3_600_000)
            try requestSessionKeyRotation()
            try rotate()
            #expect(try sessionKeys().retired.map(\.key.number) == retired)
        }
    }

    @Test func endingSessionsUsesKeysCreatedAfterTheRequest() throws {
        try rotate { $0.phase == .spreading }
        try requestSessionKeyRotation(endsSessions: true)
        try requestSessionKeyRotation()
        try rotate()
        let key = SessionKeys.Key(number: 2, seed: try keyring.sessionSeed(term: 3))
        #expect(try sessionKeys() == SessionKeys(current: key))
    }

    @Test func endingSessionsRevokesUnusedTokens() throws {
        _ = try fixture.createToken("unused")
        try fixture.apply(.region(.createToken(key: .of("pairing"), expiresAt: fixture.now.adding(days: 1))))
        func count() throws -> Int {
            try fixture.store.joinTokenHashes().count + fixture.store.replicas.regionTokenKeys().count
        }
        try requestSessionKeyRotation()
        #expect(try count() == 2)
        try requestSessionKeyRotation(endsSessions: true)
        #expect(try count() == 0)
    }

    @Test func aCopyTakenDuringARotationGetsItsOwnSessionKey() throws {
        try fixture.apply(.region(.createToken(key: .of("pairing"), expiresAt: fixture.now.adding(days: 1))))
        try requestSessionKeyRotation()
        try rotate { $0.phase == .rewrapping }
        let original = try sessionKeys()
        try fixture.store.separateFromOriginal()
        try rotate()
        let own = try sessionKeys()
        #expect(own.retired.isEmpty && ![original.current.seed, original.next?.seed].contains(own.current.seed))
        #expect(try fixture.store.replicas.regionTokenKeys().isEmpty)
    }

    @Test func sessionKeysHaveAFixedEncoding() throws {
        var command: [UInt8] = []
        command.write(RekeyCommand.requestWithSessionKey(endsSessions: true))
        #expect(command == [5, 1])

        var keys = SessionKeys(current: .init(number: 2, seed: [20]))
        keys.next = .init(number: 3, seed: [30])
        keys.retired = [.init(key: .init(number: 1, seed: [10]), signedUntil: Timestamp(millisecondsSince1970: 6))]
        keys.requestNewKey(afterTerm: 7, endsSessions: true)
        let parts: [[UInt8]] = [
            [1], [0, 0, 0, 2, 1, 20], [1, 0, 0, 0, 3, 1, 30], [1, 0, 0, 0, 1, 1, 10], [0, 0, 0, 0, 0, 0, 0, 6],
            [1, 0, 0, 0, 7, 1],
        ]
        let row = keys.encoded
        let decoded = try SessionKeys(decoding: row.span.bytes)
        #expect(row == Array(parts.joined()) && decoded == keys)
    }

    @Test func commandsAndStateHaveAFixedEncoding() throws {
        func long(_ last: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, last] }
        var commands: [UInt8] = []
        for command in [
            RekeyCommand.requestRotation, .reserveKeyTerm(term: 7), .sweep(.secrets),
            .advancePhase(from: 8, nextNode: NodeID(9)),
        ] { commands.write(command) }
        #expect(commands == Array([[1], [2, 0, 0, 0, 7], [3, 16], [4], long(8), long(9)].joined()))

        var state = Rekeying()
        state.phase = .rewrapping
        state.phaseStartIndex = 9
        state.newestTerm = 3
        state.oldestTerm = 2
        state.logCompactionIndex = 5
        state.sweepCursor = SweepCursor(table: .accounts, key: [7], rowCount: 4)
        state.undecryptableRow = "x"
        state.finishedAt = Timestamp(millisecondsSince1970: 6)
        var row: [UInt8] = []
        state.write(to: &row)
        let parts: [[UInt8]] = [
            [1, 3], long(9), [0, 0, 0, 3, 0, 0, 0, 2], long(5), [1, 5, 1, 7], long(4), [1, 1, 120, 0, 1], long(6),
        ]
        let decoded = try Rekeying(decoding: row.span.bytes)
        #expect(row == Array(parts.joined()) && decoded == state)

        var position = MachinePosition.initial
        let first = position.encode().array
        position.keyTerm = 2
        #expect(position.encode().array == Array([[3], Array(first.dropFirst()), [0, 0, 0, 2]].joined()))
    }
}
