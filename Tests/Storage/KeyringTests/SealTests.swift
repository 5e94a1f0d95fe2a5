import ByteCodec
import Testing

@testable import Crypto

@testable import Keyring

private func bytes(_ hex: String) -> [UInt8] {
    stride(from: 0, to: hex.count, by: 2).compactMap { UInt8(hex.dropFirst($0).prefix(2), radix: 16) }
}
private func secret(_ bytes: [UInt8]) -> SecretBytes { bytes.withUnsafeBytes { SecretBytes(copying: $0) } }
private func reveal(_ secret: SecretBytes) -> [UInt8] { secret.withUnsafeBytes { [UInt8]($0) } }

@Suite("Known answers")
struct KnownAnswerTests {
    @Test("GF(256): the products of FIPS 197 section 4.2, and every inverse")
    func field() {
        #expect(Shamir.multiply(0x57, 0x83) == 0xC1 && Shamir.multiply(0x57, 0x13) == 0xFE)
        for value in UInt8(1)...255 { #expect(Shamir.multiply(value, Shamir.inverse(value)) == 1) }
    }

    @Test("Shamir: section 9 of draft-mcgrew-tss-03, split and combine")
    func shamir() {
        let text = bytes("7465737400")
        let first = bytes("B9FA07E185")
        let second = bytes("F5409B4511")
        #expect(reveal(Shamir.combine([(1, secret(first)), (2, secret(second))])) == text)
        let slope = zip(text, first).map { $0 ^ $1 }
        #expect(reveal(Shamir.evaluate([secret(text), secret(slope)], at: 2)) == second)
    }

    @Test("X25519: section 6.1 of RFC 7748, and a point of small order")
    func agreement() {
        let alice = secret(bytes("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a"))
        let bob = bytes("de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f")
        #expect(
            X25519.publicKey(of: alice) == bytes("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a"))
        #expect(
            X25519.sharedSecret(alice, bob).map(reveal)
                == bytes("4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742"))
        #expect(
            X25519.sharedSecret(alice, [UInt8](repeating: 0, count: 32)) == nil && X25519.sharedSecret(alice, []) == nil
        )
    }

    /// NIST's fixed inputs are random bytes without a label. The NIST vector therefore verifies `block`, and `block`
    /// verifies `KBKDF`.
    @Test("SP 800-108: NIST's first KDFCTR vector for HMAC-SHA-256 with a leading 32-bit counter")
    func derivation() {
        let key = HMACKey(secret(bytes("dd1d91b7d90b2bd3138533ce92b272fbf8a369316aefe242e659cc0ae238afe0")))
        func block(_ fixed: String) -> [UInt8] { key.authenticate(bytes("00000001" + fixed).span.bytes).bytes }
        let fixed =
            "01322b96b30acd197979444e468e1c5c6859bf1b1cf951b7e725303e237e46b864a145fab25e517b08f8683d0315bb2911d80a0e8aba17f3b413faac"
        #expect(block(fixed).starts(with: bytes("10621342bfb0fd40046c0e29f2cfdbf0")))
        let derived = KBKDF.derive(key: key, label: bytes("aaaa").span.bytes, context: bytes("bbbb").span.bytes)
        #expect(reveal(derived) == block("aaaa00bbbb00000100"))
    }

    @Test("seal slots written by an independent implementation can be opened")
    func slots() throws {
        let encoded = bytes(
            "010466696c650466696c65007813be4feaeaf204c7fd3358fc9c00721881d174278128227ec674f37f7fe97b6d0101097365616c2f6669"
                + "6c65000000000000000000000000000000000000000000000000000000002c6577f317ead17622d4aa72d86f5f062bf4f9861747e4f461"
                + "2b34989655f51d53d568ec7d90404f59bc2ac8ef60e9b4010104726f6f7400000000000000000000000000000000000000000000000000"
                + "00000094c3764b95114b12c959670364b2c34dcf709a8dd63bf4101eadf4de3a78c8e70ee97ea821e45abf1ee5b72cf2140a9fb0"
        )
        let key = SealKey(key: secret(Array(0..<32)))
        let root = [UInt8](32..<64)
        let keys = Keyring.newKeys(
            clusterID: "c", root: WrappingKey(reference: "root/r", key: secret(root), clusterID: "c"))
        let file = KeyringFile(clusterID: "c", sealKind: "several", rootKeyID: "r", sealedRootKey: encoded, keys: keys)
        let keyring = try Keyring.open(file.encode(), from: "test", seal: key)
        #expect(reveal(keyring.rootKey) == root && keyring.seals == [Seal(.initial, recipient: key.recipient)])
    }

    @Test("each kind of seal label has a fixed encoding")
    func labels() {
        let key = ExternalKey(endpoint: "e", region: "r", keyID: "k", credentialsFile: "c", authoritiesFile: nil)
        let cases: [(SealLabel.Source, String)] = [
            (.file(path: "p"), "\u{4}file\u{1}\u{1}p"), (.credential(name: "c"), "\u{a}credential\u{1}c"),
            (.shares(ShareSet(threshold: 2, hashes: [[7], [8]])), "\u{6}shares\u{2}\u{2}\u{1}\u{7}\u{1}\u{8}"),
            (.kms(key, ciphertext: [9]), "\u{3}kms\u{1}e\u{1}r\u{1}k\u{1}\u{1}c\u{0}\u{1}\u{9}"),
            (.tpm(key: "k", peer: "p"), "\u{3}tpm\u{1}k\u{1}p"),
        ]
        for (source, expected) in cases {
            var written: [UInt8] = []
            written.write(SealLabel(name: "n", source: source))
            #expect(written == Array("\u{1}n\(expected)".utf8))
        }
    }
}

@Suite("Shares")
struct ShareTests {
    static let text = "conclave-share-v1-0C00-20G3-0G2G-C1R8-1450-P30D-1R7H-048J-2CA1-A5GQ-30CH-M6RW-3MF1-YF7A"
    let share = Share(number: 3, value: secret(Array(0..<32)))

    @Test("shares are parsed despite differences in case, spacing and lookalike characters")
    func reading() throws {
        let text = Self.text
        #expect(reveal(share.text) == Array(text.utf8))
        let lookalikes = text.replacing("0", with: "o").replacing("1", with: "l")
        for typed in [
            text.lowercased(), text.uppercased(), "Share 3: \(text)\r\n", text.replacing("-", with: " – "),
            String(text.dropFirst(18)), lookalikes,
        ] {
            #expect(try Share(text: secret(Array(typed.utf8))).hash == share.hash)
        }
    }

    @Test("a wrong or missing character is detected at any position")
    func typos() {
        let right = Array(Self.text.utf8)
        for index in 18..<right.count where right[index] != UInt8(ascii: "-") {
            var typed = right
            typed[index] = UInt8(ascii: typed[index] == UInt8(ascii: "Z") ? "Y" : "Z")
            #expect(throws: ShareError.mistyped) { try Share(text: secret(typed)) }
            typed.remove(at: index)
            #expect(throws: ShareError.length(55)) { try Share(text: secret(typed)) }
        }
    }

    @Test("any set of shares that meets the threshold recovers the key, and no smaller set does", arguments: 2...6)
    func choices(threshold: Int) throws {
        let key = SealKey.random()
        let shares = try #require(ShareSet.split(key, into: 6, threshold: threshold)).shares
        for choice in 1..<64 {
            let chosen = shares.indices.filter { (choice >> $0) & 1 == 1 }.map {
                (x: shares[$0].number, y: shares[$0].value)
            }
            let isKey = reveal(Shamir.combine(chosen)) == reveal(key.secret)
            #expect(isKey == (chosen.count >= threshold))
        }
    }

    @Test("a repeated or forged share does not discard earlier shares")
    func collecting() throws {
        let key = SealKey.random()
        let (set, shares) = try #require(ShareSet.split(key, into: 255, threshold: 2))
        var collector = ShareCollector(for: [.initial, SealLabel(name: "s", source: .shares(set))])
        try collector.add(shares[254])
        #expect(throws: ShareError.repeated(number: 255)) { try collector.add(shares[254]) }
        #expect(throws: ShareError.wrongShareSet) { try collector.add(share) }
        #expect(collector.key == nil)
        try collector.add(shares[0])
        #expect(collector.key?.recipient == key.recipient)
    }
}

@Suite("Multiple seals")
struct SealTests {
    let directory: TemporaryDirectory
    let keyring: Keyring
    let first = SealKey.random()
    let second = SealKey.random()
    var path: String { directory.path + "/keyring" }

    init() throws {
        directory = try TemporaryDirectory()
        keyring = try Keyring.create(clusterID: "c", seal: first, path: directory.path + "/keyring")
        try keyring.changeSeals(at: path) {
            $0 + [Seal(SealLabel(name: "second", source: .credential(name: "c")), recipient: second.recipient)]
        }
    }

    @Test("each seal opens the file until it is removed, and the last cannot be removed")
    func removing() throws {
        for key in [first, second] { #expect(try Keyring.open(path: path, seal: key).seals == keyring.seals) }
        try keyring.changeSeals(at: path) { Array($0.dropFirst()) }
        #expect(throws: KeyringError.wrongSeal) { try Keyring.open(path: path, seal: first) }
        #expect(throws: KeyringError.self) { try keyring.changeSeals(at: path) { _ in [] } }
        #expect(try Keyring.open(path: path, seal: second).seals.count == 1)
    }

    @Test("a new root key is wrapped for an unavailable seal, and the old root key cannot open it")
    func rotating() throws {
        let root = SecretBytes.random(count: 32)
        let keys = Keyring.newKeys(clusterID: "c", root: WrappingKey(reference: "root/new", key: root, clusterID: "c"))
        let file = try Keyring.open(path: path, seal: first).file.replacing(root: root, rootKeyID: "new", keys: keys)
        let sealed = try SealedKeyring(file.encode(), from: "test")
        #expect(try sealed.open(with: second).file == file)
        #expect(throws: KeyringError.notAuthentic) { try sealed.open(root: keyring.rootKey) }
    }

    @Test("altering any byte is detected, and the file does not reveal a seal's public key")
    func altered() {
        let whole = keyring.encoded
        #expect(whole.firstRange(of: second.recipient.bytes) == nil)
        for index in whole.indices {
            var altered = whole
            altered[index] ^= 1
            #expect(throws: KeyringError.self) { try Keyring.open(altered, from: "test", seal: first) }
        }
    }
}
