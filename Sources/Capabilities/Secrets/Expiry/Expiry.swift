package import ByteCodec
package import State

/// When a value expires. Nothing else from a certificate or a token is stored.
package struct Expiry: Equatable, Sendable {
    static let warningMillisecondsMax: Int64 = 30 * 86_400_000

    /// When a finding starts to warn of the expiry. Never after ``end``.
    package let warningStart: Timestamp
    package let end: Timestamp

    /// When the finding turns from advice into a warning: a week before the end, or halfway from ``warningStart`` if
    /// that is later. So a short-lived value that is renewed in time raises no alert.
    var alertStart: Timestamp {
        let noticeMilliseconds = end.millisecondsSince1970 - warningStart.millisecondsSince1970
        return end.adding(milliseconds: -min(noticeMilliseconds / 2, 7 * 86_400_000))
    }

    /// The warning starts 30 days before the end or, for a lifetime shorter than 90 days, with its last third.
    ///
    /// - Parameter start: Nil if the lifetime is unknown.
    package init(from start: Timestamp?, to end: Timestamp) {
        let lifetimeThird = start.map { max(end.millisecondsSince1970 - $0.millisecondsSince1970, 0) / 3 } ?? .max
        self.init(warningStart: end.adding(milliseconds: -min(lifetimeThird, Self.warningMillisecondsMax)), end: end)
    }

    fileprivate init(warningStart: Timestamp, end: Timestamp) {
        self.warningStart = warningStart
        self.end = end
    }
}

extension ByteWriter {
    package mutating func write(_ expiry: Expiry) {
        write(expiry.warningStart)
        write(expiry.end)
    }
}

extension ByteReader {
    package mutating func expiry() throws(DecodingFailure) -> Expiry {
        let expiry = Expiry(warningStart: try timestamp(), end: try timestamp())
        guard expiry.warningStart <= expiry.end else { throw .unknownValue }
        return expiry
    }
}
