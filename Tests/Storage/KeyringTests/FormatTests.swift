import Testing

@testable import Crypto

@testable import Keyring

/// These formats must stay stable: nodes of different versions read them, and every ciphertext is bound to its
/// associated data.
@Suite("Keyring encodings")
struct FormatTests {
    /// Encodes a length-prefixed field.
    private func field(_ bytes: some Collection<UInt8>) -> [UInt8] {
        [0, 0, UInt8(bytes.count >> 8), UInt8(bytes.count & 0xFF)] + bytes
    }
    private func field(_ text: String) -> [UInt8] { field(text.utf8) }

    @Test func `the keyring file has a fixed encoding`() throws {
        let file = KeyringFile(
            clusterID: "c", sealKind: "file", rootKeyID: "r", sealedRootKey: [1, 2],
            keys: [KeyringFile.Key(reference: "domain/1", wrapped: [3])])
        let keys = [0, 0, 0, 1] + field("domain/1") + field([3])
        let bytes = Array("conclave-keyring-1\n".utf8) + field("c") + field("file") + field("r") + field([1, 2]) + keys
        #expect(file.encode() == bytes)
        #expect(KeyringFile(decoding: bytes) == file)
        #expect(file.sealContext == field("c") + field("r"))
        for count in bytes.indices { #expect(KeyringFile(decoding: Array(bytes[..<count])) == nil) }
        #expect(KeyringFile(decoding: bytes + [0]) == nil)
    }

    @Test func `the keys for a joining node have a fixed encoding`() {
        let keyring = Keyring.forTesting(clusterID: "c")
        let root = keyring.rootKey.withUnsafeBytes { [UInt8]($0) }
        let keys = keyring.file.keys.flatMap { field($0.reference) + field($0.wrapped) }
        let bytes = Array("conclave-join-keys-1\n".utf8) + root + field("c") + field("test") + [0, 0, 0, 4] + keys
        #expect(keyring.exportForJoin().withUnsafeBytes { [UInt8]($0) } == bytes)
    }

    @Test func `associated data has a fixed encoding`() {
        var data = AssociatedData(clusterID: "c", purpose: .value, keyReference: "r")
        data.append("text")
        data.append("bytes".utf8.span.bytes)
        data.append(258)
        let prefix = field("c") + field("secret-value") + field("r")
        let bytes =
            Array("conclave-aad-v1".utf8) + prefix + field("text") + field("bytes") + field([0, 0, 0, 0, 0, 0, 1, 2])
        #expect(data.bytes == bytes)
    }

    @Test func `associated data of any length is kept whole`() {
        for count in 500...700 {
            var data = AssociatedData(clusterID: "c", purpose: .value, keyReference: "r")
            let head = data.bytes
            let text = String(repeating: "x", count: count)
            data.append(text)
            data.append("end")
            let length: [UInt8] = [0, 0, UInt8(count >> 8), UInt8(count & 0xFF)]
            let bytes = head + length + Array(text.utf8) + field("end")
            let borrowed = data.withBytes { $0.withUnsafeBytes { [UInt8]($0) } }
            #expect(data.bytes == bytes && borrowed == bytes)
        }
    }
}
