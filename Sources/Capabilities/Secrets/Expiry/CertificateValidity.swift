internal import Encodings

/// The validity period of an X.509 certificate, in seconds since 1970 (RFC 5280, section 4.1).
///
/// Any caller can submit a certificate, so this parser reads only a few lengths. OpenSSL would decode the public key
/// and every name, on an event loop.
struct CertificateValidity {
    let notBefore: Int64
    let notAfter: Int64

    init?(der: UnsafeRawBufferPointer) {
        var outer = DERReader(remainingBytes: der[...])
        guard var certificate = outer.read(.sequence), var fields = certificate.read(.sequence) else { return nil }
        _ = fields.read(.version)
        // Skips the serial number, the signature algorithm and the issuer.
        guard fields.read(.integer) != nil, fields.read(.sequence) != nil, fields.read(.sequence) != nil,
            var validity = fields.read(.sequence),
            let notBefore = validity.readTime(), let notAfter = validity.readTime()
        else { return nil }
        self.notBefore = notBefore
        self.notAfter = notAfter
    }
}

/// Reads consecutive DER elements (X.690, section 8.1).
private struct DERReader {
    enum Identifier: UInt8 {
        case integer = 0x02
        case utcTime = 0x17
        case generalizedTime = 0x18
        case sequence = 0x30
        case version = 0xA0
    }

    var remainingBytes: Slice<UnsafeRawBufferPointer>

    /// Consumes the next element, and returns a reader for its content. Returns nil, and consumes nothing, if the
    /// element has another type or is truncated.
    mutating func read(_ identifier: Identifier) -> DERReader? {
        var bytes = remainingBytes
        guard bytes.popFirst() == identifier.rawValue, let lengthByte = bytes.popFirst() else { return nil }
        var length = Int(lengthByte)
        if lengthByte >= 0x80 {
            let lengthByteCount = Int(lengthByte - 0x80)
            guard (1...3).contains(lengthByteCount), bytes.count >= lengthByteCount else { return nil }
            length = bytes.prefix(lengthByteCount).reduce(0) { $0 << 8 | Int($1) }
            bytes = bytes.dropFirst(lengthByteCount)
        }
        guard bytes.count >= length else { return nil }
        remainingBytes = bytes.dropFirst(length)
        return DERReader(remainingBytes: bytes.prefix(length))
    }

    /// `YYMMDDHHMMSSZ` for the years 1950 to 2049, or `YYYYMMDDHHMMSSZ`.
    mutating func readTime() -> Int64? {
        if let text = read(.utcTime)?.remainingBytes, let fields = DateFields(text, pattern: "##|##|##|##|##|##Z") {
            return fields.secondsSince1970(addingYears: fields.numbers[0] < 50 ? 2000 : 1900)
        }
        return read(.generalizedTime).flatMap { DateFields($0.remainingBytes, pattern: "####|##|##|##|##|##Z") }?
            .secondsSince1970()
    }
}
