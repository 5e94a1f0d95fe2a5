import Foundation
import Keyring
import Testing

@testable import Backups

@testable import Crypto

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("A backup holds a cluster's keys and state, and opens with the seal alone", .timeLimit(.minutes(3)))
struct BackupTests {
    let directory: SnapshotDirectory
    let seal: SealKey
    let keyring: Keyring
    let source: StoreFixture

    init() throws {
        directory = try SnapshotDirectory()
        seal = try Self.seal(directory.path + "/seal")
        keyring = try Keyring.create(clusterID: Keyring.randomIdentifier(), seal: seal, path: directory.path + "/keyring")
        source = try StoreFixture(keyring: keyring)
        _ = try source.create("s", token: "t")
    }

    private static func seal(_ path: String) throws -> SealKey {
        try SealKey.createKeyFile(at: path)
        return try SealKey(keyFile: path)
    }

    private func save() throws -> SnapshotSummary {
        let writer = try BackupWriter(path: directory.image, keyring: keyring)
        try source.store.sendSnapshot(isCancelled: { false }) { piece in
            #expect(throws: Never.self) { try writer.write(piece) }
        }
        return try writer.finish(seal: seal)
    }

    @Test("what was saved is read back whole, and installs in an empty state")
    func roundTrip() throws {
        let saved = try save()
        let backup = try Backup(path: directory.image, seal: seal)
        #expect(try backup.verify() == saved)
        let written = try content(of: directory.image)
        #expect(saved.contentHash == SHA256.hash(written.span.bytes))
        let target = try StoreFixture(keyring: backup.keyring)
        try target.store.install(backup)
        #expect(try target.dump() == source.dump())
    }

    @Test("the seal of every node opens what one of them saved")
    func otherSeals() throws {
        let other = try Self.seal(directory.path + "/other")
        let joined = try Keyring.importFromJoin(keyring.exportForJoin(), seal: other, path: directory.path + "/other-keyring")
        let writer = try BackupWriter(path: directory.image, keyring: keyring, seals: [keyring.rootSeal, joined.rootSeal])
        try source.store.sendSnapshot(isCancelled: { false }) { piece in #expect(throws: Never.self) { try writer.write(piece) } }
        let saved = try writer.finish(seal: seal)
        for seal in [seal, other] { #expect(try Backup(path: directory.image, seal: seal).verify() == saved) }
        #expect(throws: KeyringError.wrongSeal) { try Backup(path: directory.image, seal: try Self.seal(directory.path + "/stranger")) }
        // Who restores it is another node, and starts with its own seal.
        #expect(try Backup(path: directory.image, seal: other).keyring.rootSeal == joined.rootSeal)
    }

    @Test("a drill opens every value, and leaves nothing behind")
    func drill() throws {
        let text = SecretBytes(copying: "x".utf8.span.bytes)
        for token in ["v1", "v2"] {
            let cipher = ValueCipher(keyring)
            let version = cipher.newVersion(VersionID(token), (.string, text), of: SecretReference.of("r").arn, at: source.now)
            let command: Command =
                token == "v1" ? .createSecret(CreateSecret(secret: .of("r"), version: version)) : .putSecretValue(PutSecretValue(secret: .of("r"), version: version))
            #expect(try source.apply(command, at: source.now).failure == nil)
        }
        _ = try source.apply(.deleteSecret(.of("s"), .immediately))
        _ = try save()
        let names = try directory.names
        #expect(try Backup(path: directory.image, seal: seal).drill(in: directory.path, keepingFree: 0, schema: .tested).result == DrillResult(secretCount: 1, valueCount: 2))
        #expect(try directory.names == names)
    }

    @Test("a value that does not open fails a drill, though the file is whole")
    func drillOfUselessValue() throws {
        _ = try save()
        let backup = try Backup(path: directory.image, seal: seal)
        let failure = #expect(throws: DrillFailure.self) { try backup.drill(in: directory.path, keepingFree: 0, schema: .tested) }
        #expect(failure?.description.contains("secret:s-") == true)
    }

    @Test("an image without its end, or under a key that the seal does not open, gets no name")
    func unfinished() throws {
        let writer = try BackupWriter(path: directory.image, keyring: keyring)
        #expect(throws: SnapshotError.self) { try writer.finish(seal: seal) }
        let other = try Self.seal(directory.path + "/other")
        #expect(throws: KeyringError.wrongSeal) { try writer.finish(seal: other) }
        #expect(!FileManager.default.fileExists(atPath: directory.image))
    }

    @Test("no byte can be changed, no end cut off")
    func tampering() throws {
        _ = try save()
        let original = try content(of: directory.image)
        func isRefused(_ bytes: [UInt8]) throws -> Bool {
            let file = try directory.file(bytes)
            do { _ = try Backup(path: file, seal: seal).verify() } catch { return true }
            return false
        }
        #expect(try !isRefused(original))
        for place in original.indices {
            var bytes = original
            bytes[place] ^= UInt8(1 << (place % 8))
            #expect(try isRefused(bytes), "byte \(place)")
            #expect(try isRefused(Array(original[..<place])), "cut at \(place)")
        }
    }
}
