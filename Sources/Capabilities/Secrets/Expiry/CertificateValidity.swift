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

/// The numeric fields of a date in a fixed format.
struct DateFields {
    private(set) var numbers: [Int] = []

    /// - Parameter pattern: `#` matches a digit, `|` separates two adjacent numbers, and any other character matches
    ///   itself.
    init?(_ text: some Collection<UInt8>, pattern: String) {
        var rest = text[...]
        var isInNumber = false
        for symbol in pattern.utf8 {
            defer { isInNumber = symbol == UInt8(ascii: "#") }
            if symbol == UInt8(ascii: "|") { continue }
            guard let byte = rest.popFirst() else { return nil }
            if symbol == UInt8(ascii: "#"), (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) {
                numbers.append((isInNumber ? numbers.removeLast() * 10 : 0) + Int(byte - UInt8(ascii: "0")))
            } else if byte != symbol || symbol == UInt8(ascii: "#") {
                return nil
            }
        }
        guard rest.isEmpty else { return nil }
    }

    /// Interprets the numbers as year, month, day and optionally hour, minute and second, in UTC. Returns nil for an
    /// invalid date or time.
    func secondsSince1970(addingYears years: Int = 0) -> Int64? {
        let fields = numbers + [0, 0, 0]
        guard let date = CivilDate(year: fields[0] + years, month: fields[1], day: fields[2]), fields[3] < 24,
            fields[4] < 60,
            fields[5] <= 60
        else { return nil }
        return date.daysSince1970 * 86_400 + Int64(fields[3] * 3_600 + fields[4] * 60 + fields[5])
    }
}
