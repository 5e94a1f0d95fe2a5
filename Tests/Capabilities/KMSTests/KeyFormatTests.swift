import ByteCodec
import Keyring
import Testing

@testable import Crypto

@testable import KMS

@testable import Secrets

@testable import State

@Suite("Encodings of KMS keys")
struct KeyFormatTests {
    private let id = KeyID(account: .nobody, uuidValue: 0xAB)
    private let time = Timestamp(millisecondsSince1970: 9)
    private let accountHex = "0000000000000000"
    private let idHex = "0000000000000000 000000000000000000000000000000ab"
    private let timeHex = "0000000000000009"

    private func hex(_ bytes: [UInt8]) -> String { bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    private func check(_ command: Command, _ expectedHex: String) throws {
        let mutation = Mutation(account: .nobody, at: time, keyTerm: 1, command: command)
        let bytes = mutation.encode()
        let expected = expectedHex.filter { !$0.isWhitespace }
        #expect(String(hex(bytes).suffix(expected.count)) == expected)
        let decoded = try Mutation(
            decoding: bytes.span.bytes, schema: Schema([KMSState.description, SecretsState.description(observers: [])]))
        #expect(decoded == mutation)
    }

    @Test func `key changes and their rows have a stable encoding`() throws {
        let context = EncryptionContext([.init(key: TagKey("k"), value: "v")])
        var key = KeyRecord(id: id, createdAt: time, policy: "p")
        key.state = .pendingDeletion(time)
        key.description = "d"
        key.tags = context.pairs
        key.schedule = KeyRecord.Schedule(days: 365, periodStart: time)
        key.rotations = [KeyRecord.Rotation(at: time, isOnDemand: true)]
        let scope = KeyGrant.Scope(operations: ["o"], constraint: KeyGrant.Constraint(context, isExact: true))
        var grant = KeyGrant(key: id, issuer: .nobody, createdAt: time, grantee: "g", scope: scope)
        grant.id = "i"
        grant.name = "n"
        grant.retiringPrincipal = "r"
        let changes: [KeyChange] = [
            .key(key), .material(key.newestGeneration, wrapped: [0xEE]),
            .alias(KeyAlias(name: "a", key: id, createdAt: time, changedAt: time)),
            .removeAlias("a"), .grant(grant), .removeGrant(id, id: "i"), .destroy(id),
        ]
        try check(
            .changeKeys(ChangeKeys(basis: AuthorizationRevision(account: .nobody, revision: 5), changes: changes)),
            """
            18 \(accountHex) 0000000000000005 07
            01 01 \(idHex) \(timeHex) 0170 03 \(timeHex) 0164 01 016b 0176 01 016d \(timeHex) 01 \(timeHex) 01
            02 \(idHex) 00000002 01ee
            03 01 0161 \(idHex) \(timeHex) \(timeHex)
            04 0161
            05 01 \(idHex) \(accountHex) \(timeHex) 0167 01 016f 01 01 016b 0176 01 0169 01 016e 01 0172
            06 \(idHex) 0169
            07 \(idHex)
            """)
        #expect(hex(KeyAlias.key("a", of: .nobody).bytes) == "02\(accountHex)61")
    }

    @Test func `a signing key has a stable encoding`() throws {
        let key = KeyRecord(id: id, spec: .p256, createdAt: time, policy: "p")
        let command = ChangeKeys(
            basis: AuthorizationRevision(account: .nobody, revision: 5),
            changes: [.key(key), .signingMaterial(id, wrapped: [0xEE])])
        try check(.changeKeys(command), "02 01 02 04 \(idHex) \(timeHex) 0170 01 00 00 00 00 08 \(idHex) 01ee")
        #expect(id.signingReference == "kms-signing/000000000000/00000000-0000-0000-0000-0000000000ab")
        #expect(KeyID(signingReference: id.signingReference) == id)
        #expect(
            KeySpec.allCases.map { "\($0.rawValue)=\($0.name)" }.joined(separator: " ") == """
                0=SYMMETRIC_DEFAULT 1=RSA_2048 2=RSA_3072 3=RSA_4096 4=ECC_NIST_P256 5=ECC_NIST_P384 6=ECC_NIST_P521 \
                7=ECC_NIST_EDWARDS25519 8=HMAC_224 9=HMAC_256 10=HMAC_384 11=HMAC_512
                """)
    }

    @Test func `changing a secret's key has a stable encoding`() throws {
        let secret = SecretReference(name: try #require(SecretName("s")), suffix: try #require(ARNSuffix("AAAAAA")))
        let move = ChangeSecretKey.RewrappedKey(version: VersionID("v"), keyReference: "r", wrappedDataKey: [0xEE])
        try check(
            .changeSecretKey(
                ChangeSecretKey(.init(secret: secret, kmsKeyID: "k"), rewrappedKeys: [move], expectedChangedAt: time)),
            "19 0173 06414141414141 00 01 016b 00 00 01 0176 0172 01ee 01 \(timeHex)")
        let record = SecretRecord(
            number: 1, account: .nobody, name: secret.name, suffix: secret.suffix, createdAt: time, changedAt: time,
            kmsKeyID: "k", hasOwnKey: true,
            versions: [])
        var row: [UInt8] = []
        record.encode(to: &row)
        #expect(hex(row).hasPrefix("030000000000000001\(accountHex)017306414141414141\(timeHex)\(timeHex)000002016b"))
    }

    @Test func `a ciphertext can be decrypted from its format without the keyring`() throws {
        let keyring = Keyring.forTesting(clusterID: "c")
        let secret = SecretBytes.random(count: 32)
        let reference = KeyGeneration(key: id, number: 2).reference
        #expect(reference == "kms/000000000000/00000000-0000-0000-0000-0000000000ab/2")
        let material = try KeyMaterial(
            wrapped: try keyring.wrapKeyMaterial(secret, reference: reference), reference: reference, keyring: keyring)
        let blob = material.encrypt(SecretBytes(copying: "x".utf8.span.bytes), context: ["k", "v"])
        let salt = Array(blob[58..<74])
        let nonce = Array(blob[74..<86])
        let sealed = Array(blob[86..<103])
        let message = Array(blob[..<103])
        let check = SHA256.hash(message.span.bytes).bytes.prefix(4)
        #expect(hex(Array(blob[..<58])) == "010137" + hex(Array(reference.utf8)))
        #expect(blob[103...] == check)
        var data = Array("conclave-aad-v1".utf8)
        for field in ["c", "kms-ciphertext", reference, "k", "v"] { data.write(field, length: .uint32) }
        let key = KBKDF.derive(
            key: HMACKey(secret), label: "conclave/v1/kms-ciphertext".utf8.span.bytes, context: salt.span.bytes)
        let opened = try AESGCM.open(sealed.span.bytes, key: key.bytes, nonce: nonce.span.bytes, aad: data.span.bytes)
            .withUnsafeBytes { [UInt8]($0) }
        #expect(opened == [0x78])
    }
}
