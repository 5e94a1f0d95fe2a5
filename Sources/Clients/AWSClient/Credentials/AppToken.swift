internal import Access
package import CommandLine
package import Crypto
internal import Encodings
package import HTTPClient

/// An application token: an access key, and the address, region and CAs of its cluster, in one string.
///
/// docs/reference/app-token.md specifies the format. No error quotes any part of a token.
package struct AppToken: Sendable {
    /// More than a token with dozens of nodes and CAs needs, and less than Linux allows for a variable.
    package static let byteCountMax = 65_536
    static let marker = TokenText.appMarker
    private static let prefix = marker + "1"
    private static let checksumByteCount = 4

    package let accessKeyID: String
    package let secret: SecretBytes
    package let region: String
    /// In the order to try them. Never empty.
    package let endpoints: [APIEndpoint]
    /// Trusted in addition to the system's CAs.
    package let cas: [Certificate]
    /// The file from which the token was read.
    package internal(set) var file: String?

    /// The variable that supplies the token, for messages.
    package static var origin: String { EnvironmentVariables.appTokenVariable ?? EnvironmentVariables.appToken }

    package init(
        accessKeyID: String, secret: SecretBytes, region: String, endpoints: [APIEndpoint], cas: [Certificate]
    ) {
        self.accessKeyID = accessKeyID
        self.secret = secret
        self.region = region
        self.endpoints = endpoints
        self.cas = cas
    }

    // MARK: Encoding

    /// Returns nil if the token would be longer than ``byteCountMax``.
    package func encoded() -> SecretBytes? {
        let fields = [Array(region.utf8), Array(endpoints.map(\.url).joined(separator: ",").utf8)] + cas.map(Self.der)
        let settings = fields.flatMap {
            [UInt8(truncatingIfNeeded: $0.count >> 8), UInt8(truncatingIfNeeded: $0.count)] + $0
        }
        let head = SecretBytes("\(Self.prefix).\(accessKeyID).", secret, ".")
        let text = SecretBytes("", head, Base64URL.encode(settings + Self.checksum(head, settings)))
        return text.count <= Self.byteCountMax ? text : nil
    }

    private static func checksum(_ head: SecretBytes, _ settings: [UInt8]) -> [UInt8] {
        var hasher = SHA256Hasher()
        head.withUnsafeBytes { hasher.update($0.bytes) }
        settings.withUnsafeBytes { hasher.update($0.bytes) }
        return Array(hasher.finalize().bytes.prefix(checksumByteCount))
    }

    private static func der(of certificate: Certificate) -> [UInt8] {
        let lines = certificate.pem.split(separator: "\n").filter { !$0.hasPrefix("-----") }
        return Base64.decodeIgnoringSpareBits(lines.joined()) ?? []
    }

    // MARK: Parsing

    /// Ignores white space around the token, and a byte order mark.
    ///
    /// - Throws: A reason that completes a sentence about the token.
    package init(parsing text: SecretBytes) throws(InvalidValue) {
        let parts = try Self.parts(of: text)
        guard parts.count == 4, let id = parts[1].withUnsafeBytes({ Self.keyID($0) }),
            parts[2].withUnsafeBytes({ AccessKey.isWellFormed(secret: $0.bytes) }),
            let payload = parts[3].withUnsafeBytes({ Base64URL.decode($0.bytes) }),
            case let settings = Array(payload.dropLast(Self.checksumByteCount)),
            Self.checksum(SecretBytes("\(Self.prefix).\(id).", parts[2], "."), settings)
                == Array(payload.suffix(Self.checksumByteCount)),
            let fields = Self.fields(in: settings), fields.count >= 2,
            let region = try? ClientSettings.parseRegion(String(decoding: fields[0], as: UTF8.self)),
            let endpoints = try? String(decoding: fields[1], as: UTF8.self).split(separator: ",").map({
                try APIEndpoint.parse(String($0))
            }), !endpoints.isEmpty,
            let cas = try? fields.dropFirst(2).map({ try Certificate(pem: Self.pem(der: $0)) })
        else { throw InvalidValue("is damaged or cut short; copy the whole token again, as one line") }
        self.init(accessKeyID: id, secret: parts[2], region: region, endpoints: endpoints, cas: cas)
    }

    /// Returns the key IDs of the tokens in a text. The rest of a token may be missing or damaged, since a leaked one
    /// is often cut short.
    package static func accessKeyIDs(in text: SecretBytes) -> Set<String> {
        text.withUnsafeBytes { bytes in
            Set(
                bytes.ranges(of: "\(prefix).".utf8).compactMap { range in
                    keyID(bytes[range.upperBound...].prefix { $0 == 0x5F || Self.isLetterOrDigit($0) })
                })
        }
    }

    /// Splits a token of this version at its dots.
    private static func parts(of text: SecretBytes) throws(InvalidValue) -> [SecretBytes] {
        guard text.count <= byteCountMax else { throw InvalidValue("is too long for a token; set it to one token") }
        let parts = text.withoutByteOrderMark.withUnsafeBytes { bytes in
            func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0D).contains(byte) }
            var rest = bytes.drop(while: isSpace)
            while rest.last.map(isSpace) == true { rest = rest.dropLast() }
            guard !rest.isEmpty else { return [SecretBytes]() }
            return rest.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false).map {
                SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0))
            }
        }
        guard let first = parts.first else { throw InvalidValue("is empty; set it to a token, or unset it") }
        if first.withUnsafeBytes({ $0.elementsEqual(prefix.utf8) }) { return parts }
        let isNewer = first.withUnsafeBytes { bytes in
            bytes.starts(with: marker.utf8) && parts.count > 1
                && Int(String(decoding: bytes.dropFirst(marker.utf8.count).prefix(4), as: UTF8.self)) ?? 0 > 1
        }
        if isNewer { throw InvalidValue("is a token of a newer release; upgrade this program") }
        if first.withUnsafeBytes({ $0.dropFirst().starts(with: marker.utf8) && "\"'".utf8.contains($0[0]) }) {
            throw InvalidValue("has quotes around the token; remove them")
        }
        throw InvalidValue("does not begin with \(prefix); set it to the output of 'conclave access key create'")
    }

    private static func keyID(_ bytes: some Collection<UInt8>) -> String? {
        let id = String(decoding: bytes, as: UTF8.self)
        return AccessKey.isWellFormed(id: id) ? id : nil
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        (0x30...0x39).contains(byte) || (0x61...0x7A).contains(byte | 0x20)
    }

    /// Splits fields that each begin with their length in two bytes. Returns nil if the last one is incomplete.
    private static func fields(in bytes: [UInt8]) -> [[UInt8]]? {
        var fields: [[UInt8]] = []
        var rest = bytes[...]
        while let high = rest.popFirst() {
            guard let low = rest.popFirst(), case let count = Int(high) << 8 | Int(low), count <= rest.count else {
                return nil
            }
            fields.append(Array(rest.prefix(count)))
            rest = rest.dropFirst(count)
        }
        return fields
    }

    private static func pem(der: [UInt8]) -> String {
        var text = [UInt8](repeating: 0, count: Base64.encodedCount(der.count))
        der.withUnsafeBytes { input in text.withUnsafeMutableBytes { Base64.encode(input, into: $0) } }
        let lines = stride(from: 0, to: text.count, by: 64).map {
            String(decoding: text[$0...].prefix(64), as: UTF8.self) + "\n"
        }
        return "-----BEGIN CERTIFICATE-----\n\(lines.joined())-----END CERTIFICATE-----\n"
    }
}

extension AppToken: Equatable {
    /// Tokens with the same key are the same identity.
    package static func == (left: AppToken, right: AppToken) -> Bool { left.accessKeyID == right.accessKeyID }
}
