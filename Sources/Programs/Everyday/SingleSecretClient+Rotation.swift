internal import AWSClient
internal import Crypto
internal import JSON
internal import SecretReader
internal import ValueScanning

/// Warns of writes to a secret that rotates.
extension SingleSecretClient {
    /// Returns the warning for a write that is about to be made, if a rotation is under way, or if the write may set
    /// the password of a secret that rotates. A caller who may not describe the secret gets none.
    ///
    /// - Parameter member: Nil if `value` is the secret's whole value.
    /// - Parameter old: The value that is replaced, if the caller has read it.
    mutating func rotationWarning(
        writing value: SecretBytes, to member: String? = nil, replacing old: SecretBytes? = nil
    )
        async throws -> String?
    {
        guard try await !client.lacksPermission("secretsmanager:DescribeSecret", on: id),
            let secret = try await send("DescribeSecret").json.map(SecretMetadata.init), secret.isRotationEnabled
        else { return nil }
        guard !secret.isRotationUnderWay else {
            return
                "a rotation was under way. A built-in database function continues with these settings and its "
                + "own new password. Any other rotation may have ended, or may replace this value; check with 'conclave rotation show'."
        }
        let login = await rotatedLogin(of: secret)
        let setsPassword =
            if let member { Self.mayHoldPassword(value, named: member) } else {
                Self.maySetPassword(value, replacing: old, in: secret, isLogin: login?.isShared == true)
            }
        guard setsPassword else { return nil }
        return
            "this secret rotates, and a write changes no password in its database. If the password that you "
            + "stored is out of date, applications cannot log in.\(Self.checkNotice(for: login)) "
            + "To undo the write: conclave secret rollback \(secret.name)"
    }

    /// Ignores errors, since the answer only words a warning.
    func rotatedLogin(of secret: SecretMetadata) async -> RotatedLogin? {
        try? await client.rotatedLogin(named: secret.name, arn: secret.arn)
    }

    /// A sentence with a leading space, or nothing if the cluster does not check the login.
    static func checkNotice(for login: RotatedLogin?) -> String {
        login?.isCheckedAfterWrite == true
            ? " The login is being checked, and a refusal raises the finding rotation-lockout." : ""
    }

    private static func maySetPassword(
        _ value: SecretBytes, replacing old: SecretBytes?, in secret: SecretMetadata, isLogin: Bool
    ) -> Bool {
        guard let object = SecretObject(value.withoutByteOrderMark) else {
            return isLogin || mayHoldPassword(value, named: String(secret.name.split(separator: "/").last ?? ""))
        }
        let oldObject = old.flatMap { SecretObject($0.withoutByteOrderMark) }
        if isLogin, oldObject == nil { return true }
        return object.json.children.contains { member in
            let text = member.value.memberText
            return oldObject?.json[member.name]?.memberText.hasSameBytes(as: text) != true
                && mayHoldPassword(text, named: member.name)
        }
    }

    /// Whether the name speaks of a password, or the value is a URL with one.
    private static func mayHoldPassword(_ value: SecretBytes, named name: String) -> Bool {
        Array(name.utf8).withUnsafeBytes(SettingNames.mentionsPassword)
            || value.withUnsafeBytes { bytes in
                bytes.contains("://".utf8)
                    && (bytes.contains(UInt8(ascii: "@")) || SettingNames.mentionsPassword(bytes))
            }
    }
}
