import Keyring
import Testing

@testable import Crypto

@Suite("Permissions of private files")
struct FileAccessTests {
    /// User 1000 in the groups 1000 and 2000.
    private let service = FileAccess.Identity(user: 1000, groups: [1000, 2000])

    @Test(
        "only the service user, root and the service's groups may have access",
        arguments: [
            (1000, 1000, 0o600, nil), (1000, 1000, 0o400, nil), (0, 0, 0o400, nil),
            // A Kubernetes Secret with `fsGroup`, Debian's `ssl-cert`, and a file of the service after the platform has
            // changed its mode.
            (0, 2000, 0o440, nil), (0, 2000, 0o640, nil), (1000, 2000, 0o660, nil), (1000, 2000, 0o2770, nil),
            // A systemd credential, whose group bits are the mask of an ACL.
            (0, 0, 0o440, nil),
            (1001, 1000, 0o600, .ownedByOtherUser), (1001, 2000, 0o640, .ownedByOtherUser),
            (1000, 1000, 0o604, .worldAccessible), (0, 2000, 0o444, .worldAccessible),
            (1000, 1000, 0o755, .worldAccessible),
            (1000, 3000, 0o640, .accessibleToOtherGroup), (0, 3000, 0o440, .accessibleToOtherGroup),
            (1000, 3000, 0o600, nil),
        ] as [(UInt32, UInt32, UInt32, FileAccess.PrivacyViolation?)])
    func violations(owner: UInt32, group: UInt32, mode: UInt32, expected: FileAccess.PrivacyViolation?) {
        #expect(FileAccess(owner: owner, group: group, mode: mode).violation(for: service) == expected)
    }
}

@Suite("Text file encodings")
struct TextEncodingTests {
    private static let text = "listen: a\r\n"
    static let saved: [[UInt8]] = [
        Array(text.utf8), [0xEF, 0xBB, 0xBF] + text.utf8,
        [0xFF, 0xFE] + text.utf8.flatMap { [$0, 0] }, [0xFE, 0xFF] + text.utf8.flatMap { [0, $0] },
        text.utf8.flatMap { [$0, 0] }, text.utf8.flatMap { [0, $0] },
    ]

    @Test("UTF-8 and UTF-16 are read with or without a byte order mark", arguments: saved)
    func forms(bytes: [UInt8]) {
        #expect(bytes.withUnsafeBytes { TextEncoding.text($0) } == Self.text)
        let secret = TextEncoding.ascii(SecretBytes(copying: bytes.span.bytes))
        #expect(secret.withUnsafeBytes { Array($0) } == Array(Self.text.utf8))
    }

    @Test("non-ASCII characters are kept, and invalid text is detected")
    func others() {
        #expect(([0xFF, 0xFE, 0xFC, 0x00] as [UInt8]).withUnsafeBytes { TextEncoding.text($0) } == "\u{FC}")
        #expect([UInt8]().withUnsafeBytes { TextEncoding.text($0) }?.isEmpty == true)
        for bytes in [[0xFC, 0x62], [0xFF, 0xFE, 0x61], [0xFF, 0xFE, 0x00, 0xD8]] as [[UInt8]] {
            #expect(bytes.withUnsafeBytes { TextEncoding.text($0) } == nil)
            #expect(TextEncoding.ascii(SecretBytes(copying: bytes.span.bytes)).withUnsafeBytes { Array($0) } == bytes)
        }
    }
}
