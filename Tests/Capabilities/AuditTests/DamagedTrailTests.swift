import Testing

@testable import AuditRecords

@testable import AuditTrail

@testable import Crypto

@Suite("Damaged audit trail files")
struct DamagedTrailTests {
    private let key = HMACKey([UInt8](repeating: 7, count: 32).span.bytes)

    /// Returns a file with records 1 to `count`, and the offset of each record.
    private func file(count: Int, detailByteCount: Int) -> (bytes: [UInt8], starts: [Int]) {
        var bytes = FileContent.header(after: .empty)
        var head = ChainHead.empty
        var starts = [Int]()
        for number in 1...count {
            var record: [UInt8] = []
            let fields = AuditFields(.read, operation: "X", ["text": String(repeating: "x", count: detailByteCount)])
            AuditRecord(fields, at: Int64(number), requestID: AuditID(high: 1, low: UInt64(number))).write(to: &record)
            starts.append(bytes.count)
            head = record.withUnsafeBytes { RecordFrame.write($0.part(from: 4), after: head, key, to: &bytes) }
        }
        return (bytes + [UInt8](repeating: 0, count: 600), starts)
    }

    private func goodRecords(in bytes: [UInt8], last: UInt64) -> [UInt64] {
        FileContent(file: TrailFile(firstRecord: 1, lastRecord: last), bytes: bytes).withReadableFrames(key) {
            frames, _ in
            frames.filter { $0.isAuthentic(key) }.map(\.head.count)
        }
    }

    private func end(of bytes: [UInt8], anchored: UInt64) -> (head: ChainHead, damaged: UInt64?) {
        FileContent(file: TrailFile(firstRecord: 1, lastRecord: .max), bytes: bytes).recoverHead(
            anchoredCount: anchored, key)
    }

    @Test("one corrupt byte loses only one record, before and after a restart", arguments: [1, 3])
    func oneByte(number: Int) {
        let (bytes, starts) = file(count: 5, detailByteCount: 10)
        for offset in starts[number - 1]..<starts[number] {
            var damaged = bytes
            damaged[offset] ^= 0x41
            #expect(
                goodRecords(in: damaged, last: 5) == (1...5).filter { $0 != number }.map(UInt64.init), "byte \(offset)")
            #expect(
                end(of: damaged, anchored: 0) == (end(of: bytes, anchored: 0).head, UInt64(number)), "byte \(offset)")
        }
    }

    @Test("a zeroed sector counts as a torn write, unless its records were anchored")
    func emptySector() {
        var (bytes, starts) = file(count: 30, detailByteCount: 100)
        bytes.replaceSubrange(1_024..<1_536, with: [UInt8](repeating: 0, count: 512))
        let whole = UInt64(starts.count(where: { $0 <= 1_024 }) - 1)
        #expect(end(of: bytes, anchored: whole).head.count == whole && end(of: bytes, anchored: whole).damaged == nil)
        #expect(
            end(of: bytes, anchored: whole + 1).head.count == 30
                && end(of: bytes, anchored: whole + 1).damaged == whole + 1)
        #expect(goodRecords(in: bytes, last: 30).suffix(18) == Array(13...30))
    }
}
