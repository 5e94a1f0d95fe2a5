internal import AWSClient
internal import AuditRecords
internal import AuditTrail
internal import CZlib
internal import CommandLine
internal import Crypto
internal import Processes

/// Uploads records to S3 as gzipped JSON lines: `REGION/2026/01/31/node-1-FIRST-LAST-HASH.jsonl.gz`.
///
/// The name contains the record numbers and the keyed hash of the last record. An object can therefore only be
/// overwritten with identical content, whatever a retry, a restored cluster or another cluster writes under the prefix.
struct ArchiveSink: AuditSink {
    let name = "archive"
    let setting = "audit-archive-url"
    /// Uses large, infrequent batches, because each object costs a request.
    let batching = Batching(countMax: 5_000, pause: .seconds(60))
    let folder: S3Folder

    func deliver(_ events: [CloudTrailEvent], region: String) async throws {
        var rest = events[...]
        while let first = rest.first {
            let (name, content, count) = try await runBlocking { [rest] in
                let day = first.time.prefix(10)
                let events = rest.prefix { $0.time.hasPrefix(day) }
                let last = (events.last ?? first).entry.head
                let numbers = [first.entry.head.count, last.count].map { ("0000000000000000" + String($0)).suffix(16) }
                    .joined(separator: "-")
                let file = "node-\(first.entry.node)-\(numbers)-\(last.link.description.prefix(8))"
                let name = "\(region)/\(day.replacing("-", with: "/"))/\(file)"
                return (name, try Self.gzip(events.flatMap { ($0.json.asOneLine + "\n").utf8 }), events.count)
            }
            do {
                try await folder.put(name + ".jsonl.gz", content, type: "application/gzip")
            } catch let refusal as ClientFailure where !refusal.isRetryable {
                // A write-once store rejects the name if an earlier attempt stored the object but its response was
                // lost.
                let other = "\(name)-retry-\(UInt32.random(in: .min ... .max)).jsonl.gz"
                do { try await folder.put(other, content, type: "application/gzip") } catch { throw refusal }
            }
            rest = rest.dropFirst(count)
        }
    }

    private static func gzip(_ plain: [UInt8]) throws -> [UInt8] {
        let noMemory = CommandFailure(description: "there is no memory to compress the records")
        // Allocated on the heap because zlib keeps a pointer to the stream.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        defer { stream.deallocate() }
        stream.initialize(to: z_stream())
        // Adding 16 to the window bits selects the gzip header (zlib.h, deflateInit2).
        guard
            deflateInit2_(
                stream, Z_BEST_SPEED, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                CInt(MemoryLayout<z_stream>.size)) == Z_OK
        else { throw noMemory }
        defer { deflateEnd(stream) }
        let capacity = Int(deflateBound(stream, uLong(plain.count)))
        return try [UInt8](unsafeUninitializedCapacity: capacity) { output, count in
            try plain.withUnsafeBufferPointer { input in
                stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
                stream.pointee.avail_in = uInt(input.count)
                stream.pointee.next_out = output.baseAddress
                stream.pointee.avail_out = uInt(capacity)
                guard deflate(stream, Z_FINISH) == Z_STREAM_END else { throw noMemory }
            }
            count = Int(stream.pointee.total_out)
        }
    }
}
