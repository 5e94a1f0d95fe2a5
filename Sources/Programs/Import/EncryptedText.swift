internal import CommandLine

/// Detects data that is still encrypted, by the markers that encryption tools leave. If imported unchanged, it would be
/// mistaken for the secret.
enum EncryptedText {
    private static let advice = "to store the ciphertext itself, give --allow-encrypted"

    /// The prefixes of encrypted files, and the commands that decrypt them.
    private static let filePrefixes: [(beginning: String, tool: String, command: String)] = [
        ("$ANSIBLE_VAULT;", "Ansible Vault", "ansible-vault view"),
        ("age-encryption.org/", "age", "age --decrypt"),
        ("-----BEGIN AGE ENCRYPTED FILE-----", "age", "age --decrypt"),
        ("-----BEGIN PGP MESSAGE-----", "PGP", "gpg --decrypt"),
        ("\0GITCRYPT\0", "git-crypt", "git-crypt smudge"),
        ("Salted__", "OpenSSL", "openssl enc -d"),
        ("U2FsdGVkX1", "OpenSSL or transcrypt", "openssl enc -d -a"),
        ("# STRONGBOX ENCRYPTED RESOURCE", "Strongbox", "strongbox -decrypt"),
        ("#/-------------------.env.vault", "dotenv-vault", "dotenv-vault decrypt"),
        ("eyJpdiI6", "Laravel", "php artisan env:decrypt"),
    ]

    /// The prefixes of individually encrypted values, in files whose variable names are readable.
    private static let valuePrefixes: [(beginning: String, tool: String)] = [
        ("ENC[AES256_GCM,", "sops"), ("encrypted:", "dotenvx"), ("!vault |", "Ansible Vault"), ("EJ[1:", "EJSON"),
        ("ENC[PKCS7,", "hiera-eyaml"),
        ("ENC[GPG,", "hiera-eyaml"), ("ENC(", "Jasypt"), ("{cipher}", "Spring Cloud Config"),
        ("vault:v1:", "Vault's transit engine"),
    ]

    /// - Parameter bytes: The file's content, which may be binary.
    static func encryptionError(forFile bytes: UnsafeRawBufferPointer, format: ImportFile.Format) -> InvalidValue? {
        let text = bytes.drop { Unicode.Scalar($0).isOne(of: " \t\r\n") }
        var match = filePrefixes.first { text.begins(with: $0.beginning) }.map { (tool: $0.tool, command: $0.command) }
        if isPGPPacket(bytes) { match = ("PGP", "gpg --decrypt") }
        if hasSOPSChecksum(text) { match = ("sops", sopsDecryptCommand(format)) }
        return match.map {
            InvalidValue("is still encrypted, by \($0.tool); decrypt it with '\($0.command)', or, \(advice)")
        }
    }

    static func encryptionError(forValue bytes: UnsafeRawBufferPointer) -> InvalidValue? {
        let text = bytes[...]
        let tool =
            valuePrefixes.first { text.begins(with: $0.beginning) }?.tool
            ?? filePrefixes.first { text.begins(with: $0.beginning) }?.tool
        return tool.map { InvalidValue("is still encrypted, by \($0); decrypt it first, or, \(advice)") }
    }

    /// Returns the command to suggest for a sops file. It names the dialect: sops's output looks like any `.env` file,
    /// but its quotes and `#` are literal.
    private static func sopsDecryptCommand(_ format: ImportFile.Format) -> String {
        switch format {
        case .env: "sops decrypt --output-type dotenv FILE | conclave import env - --dialect sops"
        case .json: "sops decrypt --output-type json FILE | conclave import json -"
        case .yaml, .kubernetes: "sops decrypt --output-type yaml FILE | conclave import \(format.rawValue) -"
        case .properties: "sops decrypt FILE | conclave import properties -"
        }
    }

    /// A PGP message begins with an encrypted session key packet, tag 1 or 3 (RFC 9580, sections 4.2 and 10.3). No
    /// UTF-8 text begins with these bytes.
    private static func isPGPPacket(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard bytes.count > 2 else { return false }
        return [0x84, 0x85, 0x8C, 0xC1].contains(bytes[0]) || (bytes[0] == 0xC3 && bytes[1] < 0x80)
    }

    /// sops writes an encrypted `mac` member in every format, even if it leaves some values unencrypted.
    private static func hasSOPSChecksum(_ text: TextSlice) -> Bool {
        var rest = text
        while let start = rest.position(of: "ENC[AES256_GCM,") {
            let name = rest[..<start].trimmingEnd { $0.isOne(of: " \t=:\"") }
            if ["sops_mac", "\"mac", " mac", "\nmac"].contains(where: { name.ends(with: $0) }) { return true }
            rest = rest[(start + 1)...]
        }
        return false
    }
}
