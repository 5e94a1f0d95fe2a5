internal import AuditRecords

/// Records that wait for the disk, in one piece of memory: the trail's thread gets nothing of a call's to count references of, or to free.
struct WaitingRecords {
    /// Memory for more is not kept for the next ones.
    private static let keptByteCountMax = 256 << 10

    private var bytes: [UInt8] = []
    private(set) var count = 0

    mutating func append(_ record: AuditRecord) {
        record.write(to: &bytes)
        count += 1
    }

    mutating func append(contentsOf others: WaitingRecords) {
        bytes += others.bytes
        count += others.count
    }

    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: bytes.count <= Self.keptByteCountMax)
        count = 0
    }

    /// Lends the bytes of each, without its length.
    func withEach<Result>(_ body: ([UnsafeRawBufferPointer]) throws -> Result) rethrows -> Result {
        try bytes.withUnsafeBytes { bytes in
            var start = 0
            return try body(
                (0..<count).map { _ in
                    let record = bytes.part(start + 4, Int(bytes.number(at: start) as UInt32))
                    start += 4 + record.count
                    return record
                })
        }
    }
}
