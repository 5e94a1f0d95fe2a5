internal import AuditRecords

/// Records waiting to be written, serialized into one buffer so that the writer thread never has to retain, release or
/// free a call's objects.
struct QueuedRecords {
    /// A buffer larger than this is freed instead of reused.
    private static let reusedByteCountMax = 256 << 10

    private var bytes: [UInt8] = []
    private(set) var count = 0

    /// Every record of the trail passes through here.
    mutating func append(_ record: AuditRecord) {
        record.redactingTokens.write(to: &bytes)
        count += 1
    }

    mutating func append(contentsOf others: QueuedRecords) {
        bytes += others.bytes
        count += others.count
    }

    mutating func removeAll() {
        bytes.removeAll(keepingCapacity: bytes.count <= Self.reusedByteCountMax)
        count = 0
    }

    /// Calls `body` with the bytes of each record, without the length prefix.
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
