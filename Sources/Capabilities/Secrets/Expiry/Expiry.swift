package import ByteCodec
package import State

/// When a value expires. Nothing else from a certificate or a token is stored.
package struct Expiry: Equatable, Sendable {
    static let noticeMillisecondsMax: Int64 = 30 * 86_400_000

    /// From when a finding warns of the expiry. Never after ``end``.
    package let noticeFrom: Timestamp
    package let end: Timestamp

    /// The warning starts 30 days before the end or, for a lifetime shorter than 90 days, with its last third.
    ///
    /// - Parameter start: Nil if the lifetime is unknown.
    package init(from start: Timestamp?, to end: Timestamp) {
        let third = start.map { max(end.millisecondsSince1970 - $0.millisecondsSince1970, 0) / 3 } ?? .max
        self.init(noticeFrom: end.adding(milliseconds: -min(third, Self.noticeMillisecondsMax)), end: end)
    }

    fileprivate init(noticeFrom: Timestamp, end: Timestamp) {
        self.noticeFrom = noticeFrom
        self.end = end
    }
}

extension ByteWriter {
    package mutating func write(_ expiry: Expiry) {
        write(expiry.noticeFrom)
        write(expiry.end)
    }
}

extension ByteReader {
    package mutating func expiry() throws(DecodingFailure) -> Expiry {
        let expiry = Expiry(noticeFrom: try timestamp(), end: try timestamp())
        guard expiry.noticeFrom <= expiry.end else { throw .unknownValue }
        return expiry
    }
}
