internal import AuditRecords
internal import ByteCodec
internal import Crypto

/// An index stored before a file's compressed records, so that a search can skip files without matches.
struct FileSummary: Equatable {
    /// When the file was compressed. Its retention age counts from this time.
    let compressedAt: Int64
    /// The size of the compressed records.
    let compressedByteCount: Int64
    private(set) var earliestTime = Int64.max
    private(set) var latestTime = Int64.min
    /// Hashes of the indexed fields' values, four bytes each.
    private var valueHashes: [UInt8] = []

    init(of content: FileContent, compressedByteCount: Int64, at time: Int64, _ key: HMACKey) {
        compressedAt = time
        self.compressedByteCount = compressedByteCount
        var uniqueHashes = Set<UInt32>()
        var lastValueByField = [UnsafeRawBufferPointer?](repeating: nil, count: 256)
        // Most values repeat. This direct-mapped cache avoids the set's slow hashing for them.
        var recentHashes = [UInt32?](repeating: nil, count: 4_096)
        var earliest = earliestTime
        var latest = latestTime
        content.withReadableFrames(key) { frames, hasGaps in
            let frameCount = hasGaps ? content.withFrames { $0.count } : frames.count
            // The summary of a damaged file matches every query, so that searches open the file and notice the damage.
            if frames.count != frameCount || !frames.allSatisfy({ $0.isAuthentic(key) }) {
                earliest = Int64.min
                latest = Int64.max
            }
            for frame in frames {
                let time = frame.time
                earliest = min(earliest, time)
                latest = max(latest, time)
                frame.fields.forEachIndexed { field, text in
                    // Many values are the same as in the previous record.
                    guard exchange(&lastValueByField[Int(field)], with: text)?.equals(bytes: text) != true else {
                        return
                    }
                    let valueHash = Self.hash(field, text)
                    if exchange(&recentHashes[Int(valueHash >> 20)], with: valueHash) != valueHash {
                        uniqueHashes.insert(valueHash)
                    }
                }
            }
        }
        self.earliestTime = earliest
        self.latestTime = latest
        for valueHash in uniqueHashes.sorted() { valueHashes.write(valueHash) }
    }

    /// The approximate size of the file when it was written, ignoring anything appended since.
    var fileByteCount: Int { Int(compressedByteCount) + valueHashes.count }

    func describes(_ content: FileContent, _ key: HMACKey) -> Bool {
        self == FileSummary(of: content, compressedByteCount: compressedByteCount, at: compressedAt, key)
    }

    func mayContain(_ term: AuditQuery.Term) -> Bool {
        guard term.field.isIndexed, earliestTime != Int64.min else { return true }
        let termHash = Self.hash(term.field.rawValue, term.text.utf8)
        return valueHashes.withUnsafeBytes { terms in
            (0..<(terms.count / 4)).contains { terms.number(at: 4 * $0) == termHash }
        }
    }

    /// FNV-1a.
    private static func hash(_ field: UInt8, _ text: some Sequence<UInt8>) -> UInt32 {
        text.reduce((2_166_136_261 ^ UInt32(field)) &* 16_777_619) { ($0 ^ UInt32($1)) &* 16_777_619 }
    }

    /// Prefixes the summary with an HMAC, since a forged summary could hide records from searches or get them deleted.
    func encode(for file: TrailFile, _ key: HMACKey) -> [UInt8] {
        var bytes: [UInt8] = []
        for number in [compressedAt, earliestTime, latestTime, compressedByteCount] { bytes.write(number) }
        bytes += valueHashes
        return Self.authenticator(bytes, file, key) + bytes
    }

    init?(decoding bytes: [UInt8], for file: TrailFile, _ key: HMACKey) {
        let body = Array(bytes.dropFirst(Digest.byteCount))
        guard body.count >= 32, bytes.starts(with: Self.authenticator(body, file, key)) else { return nil }
        func number(_ index: Int) -> Int64 { body.withUnsafeBytes { $0.number(at: 8 * index) } }
        compressedAt = number(0)
        earliestTime = number(1)
        latestTime = number(2)
        compressedByteCount = number(3)
        valueHashes = Array(body.dropFirst(32))
    }

    private static func authenticator(_ body: [UInt8], _ file: TrailFile, _ key: HMACKey) -> [UInt8] {
        let purpose = Array("summary of \(file.firstRecord):".utf8)
        return key.authenticate(purpose.span.bytes, body.span.bytes).bytes
    }
}
