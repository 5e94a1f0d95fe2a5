/// Remembers since when the unhandled bytes of a connection have waited. Offsets count plaintext from the start of the
/// connection. Every estimate errs towards an earlier time.
struct InputBacklog {
    /// With one mark per tick, the oldest is past the timeout of a write, so merging it loses nothing.
    private static let marksMax = 40
    /// The TLS layer may hold the start of a record whose end is in the socket.
    private static let tlsRecordByteCountMax = 16_384
    /// Ten seconds.
    private static let stalledTicksMax = 20

    var receivedByteCount = 0
    /// Bytes up to the offset `end` may have been here since `time`. Neither field decreases along the array.
    private var marks: [(end: Int, time: UInt64)] = []
    /// A time before a stall. It applies until the backlog is gone, since the socket may have been too small for all
    /// that the client sent during the stall.
    private var stalledSince: UInt64?
    private var stalledTickCount = 0

    /// Whether the client has not paused since a stall. Its fresh writes then need a new connection.
    var isStuckAfterStall: Bool { stalledTickCount > Self.stalledTicksMax }
    var isEmpty: Bool { marks.isEmpty && stalledSince == nil }

    mutating func markStalled(since time: UInt64) { stalledSince = stalledSince ?? time }

    /// Records that all bytes without a mark, including those in the socket, arrived after `time`.
    mutating func mark(unreadByteCount: Int, since time: UInt64) {
        if stalledSince != nil { stalledTickCount += 1 }
        let end = receivedByteCount + (unreadByteCount == 0 ? 0 : unreadByteCount + Self.tlsRecordByteCountMax)
        for index in marks.indices { marks[index].end = min(marks[index].end, end) }
        if end > marks.last?.end ?? 0 { marks.append((end, time)) }
        if marks.count > Self.marksMax {
            let oldest = marks.removeFirst()
            marks[0].time = oldest.time
        }
    }

    /// Returns the arrival time of the request that ends at an offset; nil if it arrived after the last mark.
    mutating func arrival(ofRequestEndingAt end: Int) -> UInt64? {
        while let first = marks.first, first.end < end { marks.removeFirst() }
        return stalledSince ?? marks.first?.time
    }

    mutating func removeAll() {
        marks = []
        stalledSince = nil
        stalledTickCount = 0
    }
}
