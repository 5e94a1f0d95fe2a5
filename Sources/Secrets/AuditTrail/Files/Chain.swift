package import ByteCodec
internal import OpenSSL

/// The end of a chain of records: how many there are, and a keyed hash that depends on all of them and on their order.
package struct ChainHead: Equatable, Codable, Sendable {
    package static let empty = ChainHead(count: 0, link: AuditID(high: 0, low: 0))

    package var count: UInt64
    package var link: AuditID
}

extension ChainHead {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self.init(count: try reader.number(), link: try AuditID(from: &reader)) }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(count)
        link.write(to: &bytes)
    }

    /// With one more record: the first half of `HMAC-SHA-256(key, count | link | record)`.
    func adding(_ record: UnsafeRawBufferPointer, _ key: HMACKey) -> ChainHead {
        let digest = withUnsafeBytes(of: (count.bigEndian, link.high.bigEndian, link.low.bigEndian)) { key.authenticate($0.bytes, record.bytes) }
        return ChainHead(count: count + 1, link: digest.withUnsafeBytes { AuditID($0) })
    }
}

/// A record where it lies in a file: `length (4) | record | link (16) | line feed`. The last byte tells it from the zeros that follow.
struct Frame {
    static let extraByteCount = 21

    /// Of the chain that ends with it, as the file says.
    let head: ChainHead
    /// The link that stands before it.
    let previous: AuditID
    let record: UnsafeRawBufferPointer

    var time: Int64 { record.number(at: 0) }
    var request: AuditID { AuditID(record.part(from: 8)) }
    var fields: FieldReader { FieldReader(rest: record.part(from: AuditRecord.headByteCount)) }

    func isGenuine(_ key: HMACKey) -> Bool { ChainHead(count: head.count - 1, link: previous).adding(record, key) == head }

    /// - Returns: The head with that record.
    static func write(_ record: UnsafeRawBufferPointer, after head: ChainHead, _ key: HMACKey, to bytes: inout [UInt8]) -> ChainHead {
        bytes.write(field: record.bytes, length: .uint32)
        let next = head.adding(record, key)
        next.link.write(to: &bytes)
        bytes.append(0x0A)
        return next
    }
}

/// What a file of records holds: `conclave-audit-1 | the link before its first record | frames`.
struct FileContent {
    private static let magic = Array("conclave-audit-1".utf8)
    static let headByteCount = 32

    let file: TrailFile
    let bytes: [UInt8]

    static func beginning(after head: ChainHead) -> [UInt8] {
        var bytes = magic
        head.link.write(to: &bytes)
        return bytes
    }

    /// What it says that it follows. Nil if it is no such file.
    var start: ChainHead? {
        guard bytes.count >= Self.headByteCount, bytes.starts(with: Self.magic) else { return nil }
        return ChainHead(count: file.first - 1, link: bytes.withUnsafeBytes { AuditID($0.part(from: Self.magic.count)) })
    }

    /// Lends the frames, as far as they are whole. Their links are not checked.
    func withFrames<Result>(_ body: ([Frame]) -> Result) -> Result {
        bytes.withUnsafeBytes { bytes in
            var (frames, previous) = ([Frame](), (start ?? .empty).link)
            var rest = bytes.part(from: min(Self.headByteCount, bytes.count))
            while rest.count > Frame.extraByteCount, case let number = file.first + UInt64(frames.count), number <= file.last {
                let count = Int(rest.number(at: 0) as UInt32)
                let end = count + Frame.extraByteCount
                guard count >= AuditRecord.headByteCount, end <= rest.count, rest[end - 1] == 0x0A else { break }
                let link = AuditID(rest.part(from: 4 + count))
                frames.append(Frame(head: ChainHead(count: number, link: link), previous: previous, record: rest.part(4, count)))
                previous = link
                rest = rest.part(from: end)
            }
            return body(frames)
        }
    }

    /// Goes along the records for as long as each follows from the one before.
    ///
    /// - Returns: The head at the last good one.
    func follow(from start: ChainHead, _ key: HMACKey, _ visit: (Frame) -> Void = { _ in }) -> ChainHead {
        withFrames { frames in
            var head = start
            for frame in frames {
                guard head.adding(frame.record, key) == frame.head else { break }
                head = frame.head
                visit(frame)
            }
            return head
        }
    }
}
