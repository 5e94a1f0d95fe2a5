internal import Crypto
internal import ValueScanning

/// Recognizes what `--mask` leaves visible: a value that has both the name and the look of a setting.
///
/// These words add to ``SettingNames`` for the mask alone, so that reports of exposed values miss nothing through them.
enum PlainSettings {
    /// Matched as whole words, since `pin` is also in `shipping`.
    private static let credentials = Vocabulary(
        "pw rootpw bindpw adminpw dbpw pin pincode otp totp psk salt pepper seed mnemonic private signature webhook cvv"
    )
    /// `TOKEN_TTL` is the name of a duration, and not of a token.
    private static let durations = Vocabulary("ttl timeout lifetime interval delay ms seconds minutes hours days")
    /// Likewise, `AUTH_PROVIDER` and `PASSWORD_MIN_LENGTH` only describe a credential.
    private static let descriptions = Vocabulary("_provider _driver _algorithm _length max_tokens")
    private static let hosts = Vocabulary("host hostname pghost domain")
    /// Under other names, `scott/tiger` and `admin:1234` may be logins.
    private static let paths = Vocabulary("dir directory path prefix tz timezone")
    private static let addresses = Vocabulary("url uri origin endpoint address host hosts servers")
    private static let lastWords = Vocabulary(
        """
        name level mode stage debug log format version locale lang language currency country zone
        connection channel stack store disk mailer adapter backend provider client scheme dialect
        bucket queue namespace domain from
        count limit max min workers threads concurrency connections retries
        """)
    /// A bare `DATABASE` may hold the database's password.
    private static let endings = Vocabulary(
        "db_database mysql_database mariadb_database postgres_database postgres_db mongo_db loglevel")
    private static let constants = Vocabulary("true false null")
    /// A longer name or value is masked without a closer look.
    private static let byteCountMax = 255
    /// A longer word in a host's name may be a token.
    private static let labelByteCountMax = 15

    static func isCredential(_ name: String) -> Bool {
        guard name.utf8.count <= byteCountMax else { return true }
        return Array(name.utf8).withUnsafeBytes { name in
            let words = SettingNames.words(in: name)
            guard words.last.map(durations.contains) != true, !descriptions.hasSuffix(of: name) else { return false }
            return SettingNames.isCredential(name) || words.contains(where: credentials.contains)
        }
    }

    /// Masking `null` or `true` would corrupt JSON output, and the masks' positions would reveal the value anyway.
    static func isConstant(_ value: SecretBytes) -> Bool { value.withUnsafeBytes(constants.contains) }

    static func isPlain(_ value: SecretBytes, named name: String) -> Bool {
        guard value.count <= byteCountMax else { return false }
        return Array(name.utf8).withUnsafeBytes { name in
            guard let lastWord = SettingNames.words(in: name).last else { return false }
            // The canonical form is the same after a template's filter has quoted the value.
            return value.trimmed.canonicalForm().withUnsafeBytes { text in
                if durations.contains(lastWord) { return text.byte(at: 0).isDigit && hasOrdinaryWords(text) }
                if hosts.contains(lastWord), isDomain(text) { return true }
                if addresses.contains(lastWord), isAddress(text) { return true }
                if paths.contains(lastWord) { return hasOrdinaryWords(text) }
                let isKnown =
                    SettingNames.isHarmless(name, isBesidePassword: false) || SettingNames.isPublic(name)
                    || lastWords.contains(lastWord) || endings.hasSuffix(of: name) || descriptions.hasSuffix(of: name)
                return isKnown && !text.has("/") && (hasOrdinaryWords(text) || isEmailAddress(text))
            }
        }
    }

    /// Accepts `eu-west-1`, `Europe/Berlin`, `MyShop` and `utf8mb4`, but no long or mixed text that looks generated.
    static func hasOrdinaryWords(_ text: UnsafeRawBufferPointer) -> Bool {
        !text.looksGenerated
            && text.split { $0.isAny(of: "+_-./,") }.allSatisfy { word in
                if word.allSatisfy(\.isDigit) { return word.count <= 10 }
                guard word.allSatisfy({ $0.isLowercase || $0.isUppercase || $0.isDigit }) else { return false }
                let capitalCount = word.count(where: \.isUppercase)
                let hasOneCase = capitalCount == 0 || !word.contains(where: \.isLowercase)
                if word.contains(where: \.isDigit) { return hasOneCase && word.count <= 7 }
                return (hasOneCase || capitalCount <= 2) && word.count <= 15
            }
    }

    private static func isDomain(_ text: UnsafeRawBufferPointer) -> Bool {
        text.has(".") && text.allSatisfy { $0.isLowercase || $0.isDigit || $0.isAny(of: ".-") }
            && text.split { $0.isAny(of: ".-") }.allSatisfy { $0.count <= labelByteCountMax }
    }

    private static func isEmailAddress(_ text: UnsafeRawBufferPointer) -> Bool {
        guard let atSign = text.firstIndex(of: UInt8(ascii: "@")) else { return false }
        return hasOrdinaryWords(text.part(0..<atSign)) && isDomain(text.part(atSign + 1..<text.count))
    }

    /// Accepts `db:5432` and `https://example.com/api/v1`. A longer path may be a webhook's credential.
    private static func isAddress(_ text: UnsafeRawBufferPointer) -> Bool {
        let schemeEnd = text.skip(from: 0) { $0.isLowercase }
        let hostStart = text.has("://", at: schemeEnd) ? schemeEnd + 3 : 0
        let hostEnd = text.skip(from: hostStart) { !$0.isAny(of: ":/") }
        let portEnd = text.has(":", at: hostEnd) ? text.skip(from: hostEnd + 1) { $0.isDigit } : hostEnd
        let path = text.part(portEnd..<text.count)
        return hasOrdinaryWords(text.part(hostStart..<hostEnd)) && portEnd - hostEnd <= ":65535".count
            && (path.isEmpty || path.has("/", at: 0) && isAPIPath(path))
    }

    private static func isAPIPath(_ path: UnsafeRawBufferPointer) -> Bool {
        path.count <= "/api/v1/".count
            && path.split(separator: UInt8(ascii: "/")).allSatisfy { $0.count <= "api".count }
            && hasOrdinaryWords(path)
    }
}
