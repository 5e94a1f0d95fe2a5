internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient

/// A file with access keys. ``SharedConfig`` parses a copy in which each secret is replaced by a placeholder, since
/// strings are not wiped.
struct CredentialsFile {
    static let secretNames: Set = ["aws_secret_access_key", "aws_session_token", "aws_security_token"]

    let config: SharedConfig
    private let secretsByPlaceholder: [String: SecretBytes]

    /// - Parameter text: UTF-8 without a byte order mark.
    init(_ text: SecretBytes, kind: SharedConfig.Kind = .credentials) {
        var secrets: [String: SecretBytes] = [:]
        var masked: [UInt8] = []
        text.withUnsafeBytes { bytes in
            var copiedCount = 0
            for line in bytes.split(whereSeparator: { "\r\n".utf8.contains($0) }) {
                guard let separator = line.firstIndex(where: { "=:".utf8.contains($0) }),
                    Self.secretNames.contains(String(decoding: line[..<separator], as: UTF8.self).trimmed.lowercased())
                else { continue }
                let value = Self.bareValue(line[separator...].dropFirst())
                guard !value.isEmpty else { continue }
                // The placeholder keeps an invisible character of the secret, so that the parser reports it.
                var invisible = ""
                Self.forEachScalar(in: value) { scalar, _ in if scalar.isInvisible { invisible = String(scalar) } }
                let placeholder = "*\(invisible)\(secrets.count)"
                secrets[placeholder] = SecretBytes(copying: UnsafeRawBufferPointer(rebasing: value))
                masked += bytes[copiedCount...separator]
                masked += placeholder.utf8
                copiedCount = line.endIndex
            }
            masked += bytes[copiedCount...]
        }
        config = SharedConfig(String(decoding: masked, as: UTF8.self), kind: kind)
        secretsByPlaceholder = secrets
    }

    /// - Parameter path: The file's name in errors.
    /// - Throws: ``ClientFailure`` unless the profile has both an access key ID and a secret access key.
    func credentials(of profile: String, path: String) throws(ClientFailure) -> AccessCredentials {
        let section = config.kind == .config ? SharedConfig.section(ofProfile: profile) : profile
        let settings = SectionSettings(section, in: config)
        func secret(_ name: String) -> SecretBytes? { settings?.values[name].flatMap { secretsByPlaceholder[$0] } }
        let token = (secret("aws_session_token") ?? secret("aws_security_token"))?.withUnsafeBytes {
            String(decoding: $0, as: UTF8.self)
        }
        if let id = settings?.values["aws_access_key_id"], !id.isEmpty, id.isVisibleASCII,
            let secret = secret("aws_secret_access_key"), token?.isVisibleASCII ?? true
        {
            return AccessCredentials(accessKeyID: id, secret: secret, sessionToken: token)
        }
        let cause = (settings?.problems.first ?? unusualCharacter).map { ": line \($0.line + 1) \($0.reason)" } ?? ""
        throw ClientFailure(
            "'\(path)' has no aws_access_key_id and aws_secret_access_key for the profile '\(profile)'\(cause)")
    }

    /// The first line with a character that may hide a header or a name.
    private var unusualCharacter: SectionSettings.Problem? {
        for (index, line) in config.lines.enumerated() where ConfigSection.hasContent(line) {
            let character = line.contains("\u{FFFD}") ? "a byte that is not UTF-8" : line.invisibleCharacter
            if let character { return SectionSettings.Problem(line: index, reason: "has \(character); remove it") }
        }
        return nil
    }

    /// Returns a part of an access key without surrounding white space, and without a comment. `#` or `;` starts one
    /// after white space, which no key contains.
    static func bareValue<Bytes: Collection<UInt8>>(_ text: Bytes) -> Bytes.SubSequence {
        var value: Range<Int>?
        var followsSpace = false
        var isInComment = false
        forEachScalar(in: text) { scalar, offsets in
            if followsSpace, scalar == "#" || scalar == ";" { isInComment = true }
            followsSpace = scalar.properties.isWhitespace
            if !isInComment, !followsSpace { value = (value ?? offsets).lowerBound..<offsets.upperBound }
        }
        return text.dropFirst(value?.lowerBound ?? 0).prefix(value?.count ?? 0)
    }

    /// Decodes UTF-8 without copying it. Invalid bytes count as U+FFFD.
    private static func forEachScalar(in text: some Sequence<UInt8>, _ visit: (Unicode.Scalar, Range<Int>) -> Void) {
        var parser = Unicode.UTF8.ForwardParser()
        var bytes = text.makeIterator()
        var offset = 0
        while true {
            let scalar: Unicode.Scalar
            let count: Int
            switch parser.parseScalar(from: &bytes) {
            case .valid(let units): (scalar, count) = (Unicode.UTF8.decode(units), units.count)
            case .error(let length): (scalar, count) = ("\u{FFFD}", length)
            case .emptyInput: return
            }
            visit(scalar, offset..<offset + count)
            offset += count
        }
    }
}
