internal import Crypto
internal import Encodings
internal import Glibc
internal import JSON
internal import State

/// Finds the certificates and tokens in a value. Signatures are not verified, since the date only feeds a finding.
///
/// The work is linear in the value's length, and every copy of its text is in memory that is wiped.
extension Expiry {
    private static let certificateBegin: StaticString = "-----BEGIN CERTIFICATE-----"
    private static let certificateEnd: StaticString = "-----END CERTIFICATE-----"
    /// How a JWT starts: `{"` and the first letter of a member name, in Base64.
    private static let jwtPrefix: StaticString = "eyJ"

    /// Finds the earliest expiry in a value; nil if the value has none.
    ///
    /// - Parameter time: When the value is written. Used as the start of a token that specifies none.
    init?(of value: SecretBytes, writtenAt time: Timestamp) {
        // Fast path: nearly every write returns here, without allocating.
        guard
            value.withUnsafeBytes({
                $0.find(Self.certificateBegin) != nil || $0.find(Self.jwtPrefix, probeOffset: 2) != nil
            })
        else { return nil }
        let json = (try? JSONReader.readSecret(value.bytes)) ?? .secret(value)
        guard let earliest = Self.expiries(in: json, writtenAt: time).min(by: { $0.end < $1.end }) else { return nil }
        self = earliest
    }

    /// The recursion is bounded, since the JSON reader limits the nesting depth.
    private static func expiries(in json: JSONValue, writtenAt time: Timestamp) -> [Expiry] {
        switch json {
        case .secret(let text):
            text.withUnsafeBytes { text in
                tokenExpiry(text, writtenAt: time).map { [$0] } ?? certificateExpiries(in: text)
            }
        case .array(let elements): elements.flatMap { expiries(in: $0, writtenAt: time) }
        case .object(let members): members.flatMap { expiries(in: $0.value, writtenAt: time) }
        case .null, .bool, .number, .string: []
        }
    }

    // MARK: Certificates

    /// Keys and other text may appear between the certificates (RFC 7468, section 2).
    private static func certificateExpiries(in text: UnsafeRawBufferPointer) -> [Expiry] {
        var expiries: [Expiry] = []
        var rest = text
        while let begin = rest.find(certificateBegin) {
            rest = UnsafeRawBufferPointer(rebasing: rest[begin.upperBound...])
            guard let end = rest.find("-") else { break }
            let body = UnsafeRawBufferPointer(rebasing: rest[..<end.lowerBound])
            rest = UnsafeRawBufferPointer(rebasing: rest[end.lowerBound...])
            guard rest.starts(with: certificateEnd.bytes), let validity = validity(ofBase64: body) else { continue }
            let notBefore = Timestamp(seconds: Double(validity.notBefore))
            let notAfter = Timestamp(seconds: Double(validity.notAfter))
            expiries.append(Expiry(from: notBefore, to: notAfter))
        }
        return expiries
    }

    private static func validity(ofBase64 lines: UnsafeRawBufferPointer) -> CertificateValidity? {
        let digits = SecretBytes(count: lines.count { !$0.isBlank }) { digits in
            var cursor = ByteCursor(digits)
            for byte in lines where !byte.isBlank { cursor.append(byte) }
        }
        return Base64.decode(digits)?.withUnsafeBytes { CertificateValidity(der: $0) }
    }

    // MARK: Tokens

    /// Returns the expiry of a signed JWT with `exp` (RFC 7519, sections 3 and 4.1). Only whitespace may surround the
    /// token.
    private static func tokenExpiry(_ text: UnsafeRawBufferPointer, writtenAt time: Timestamp) -> Expiry? {
        var token = text.drop { $0.isBlank }
        while token.last?.isBlank == true { token = token.dropLast() }
        guard token.starts(with: jwtPrefix.bytes), !token.contains(where: \.isBlank) else { return nil }
        let parts = token.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 3, decodeJWTPart(parts[0])?["alg"] != nil, let claims = decodeJWTPart(parts[1]) else {
            return nil
        }
        func date(_ claim: String) -> Timestamp? {
            guard case .number(let number)? = claims[claim] else { return nil }
            return Double(number.text).map { Timestamp(seconds: $0) }
        }
        return date("exp").map { Expiry(from: date("iat") ?? date("nbf") ?? time, to: $0) }
    }

    private static func decodeJWTPart(_ part: Slice<UnsafeRawBufferPointer>) -> JSONValue? {
        var isValid = false
        let text = SecretBytes(count: part.count * 3 / 4) {
            isValid = Base64URL.decode(UnsafeRawBufferPointer(rebasing: part), into: $0)
        }
        return isValid ? try? JSONReader.readSecret(text.bytes) : nil
    }
}

extension Timestamp {
    /// Clamps any number, including infinity, to a time between 1970 and 9999.
    fileprivate init(seconds: Double) {
        self.init(millisecondsSince1970: Int64(min(max(seconds * 1_000, 0), Double(Self.latestMilliseconds))))
    }
}

extension UInt8 {
    fileprivate var isBlank: Bool {
        self == UInt8(ascii: " ") || (UInt8(ascii: "\t")...UInt8(ascii: "\r")).contains(self)
    }
}

extension StaticString {
    fileprivate var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: utf8Start, count: utf8CodeUnitCount) }
}

extension UnsafeRawBufferPointer {
    /// Returns the range of the first occurrence of `needle`.
    ///
    /// - Parameter probeOffset: The offset within `needle` of the byte that `memchr` searches for. A rare byte is
    ///   fastest.
    fileprivate func find(_ needle: StaticString, probeOffset: Int = 0) -> Range<Int>? {
        guard let baseAddress else { return nil }
        let length = needle.utf8CodeUnitCount
        let byte = Int32(needle.utf8Start[probeOffset])
        var start = 0
        while start + length <= count,
            let hit = memchr(baseAddress + start + probeOffset, byte, count - length - start + 1)
        {
            start = UnsafeRawPointer(hit) - baseAddress - probeOffset
            if memcmp(baseAddress + start, needle.utf8Start, length) == 0 { return start..<start + length }
            start += 1
        }
        return nil
    }
}
