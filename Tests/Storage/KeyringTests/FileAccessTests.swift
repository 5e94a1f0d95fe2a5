import Keyring
import Testing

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
