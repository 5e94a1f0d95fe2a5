internal import Crypto
internal import RotationClient
internal import ValueScanning

/// Tells a login's password from its other parts, which no rotation changes and which must not keep it listed.
extension ValueField {
    /// The options of a URL that are harmless although they look like a credential, as `10.11.2-MariaDB` does.
    private static let publicOptions = Vocabulary(
        "serverVersion user username database dbname host sslkey allowPublicKeyRetrieval")

    /// Returns the field in parts if it is a database URL, and marks it if it is another part of one of `logins`.
    func separatingPasswords(of logins: [ValueLogin]) -> [ValueField] {
        guard !isName else { return [self] }
        var field = self
        if logins.contains(where: { $0.connectionMembers.contains(path) }) { field.isConnectionDetail = true }
        guard let url = try? DatabaseURL(text).parts, url.password != nil || field.isConnectionDetail else {
            return [field]
        }
        let details = [("username", url.user), ("host", url.writtenServer), ("dbname", url.database)].compactMap {
            path, text in text.map { ValueField(path: path, text: SecretBytes(utf8: $0), isConnectionDetail: true) }
        }
        return details + [url.password].compactMap { $0.map { ValueField(path: "password", text: $0) } } + urlOptions
    }

    /// An option is confidential if its name or its value suggests a credential, as with `sslpassword`.
    private var urlOptions: [ValueField] {
        text.withUnsafeBytes { bytes in
            let query = bytes.drop { $0 != UInt8(ascii: "?") }.dropFirst()
            return query.split(separator: UInt8(ascii: "&")).map { option in
                let name = option.prefix { $0 != UInt8(ascii: "=") }
                let (nameBytes, value) = (bytes.part(name.indices), option.dropFirst(name.count + 1))
                let isConfidential =
                    !Self.publicOptions.contains(nameBytes)
                    && (SettingNames.isCredential(nameBytes) || bytes.part(value.indices).looksGenerated)
                if nameBytes.looksGenerated { return ValueField(path: "option", text: SecretBytes(option)) }
                return ValueField(path: "option", text: SecretBytes(value), isConnectionDetail: !isConfidential)
            }
        }
    }
}
