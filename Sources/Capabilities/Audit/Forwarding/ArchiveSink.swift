internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Processes
internal import S3

/// Uploads records to S3 as gzipped JSON lines: `REGION/2026/01/31/node-1-FIRST-LAST-HASH.jsonl.gz`.
///
/// The name contains the record numbers and the keyed hash of the last record. An object can therefore only be
/// overwritten with identical content, whatever a retry, a restored cluster or another cluster writes under the prefix.
struct ArchiveSink: AuditSink {
    let name = "archive"
    let settingName = "audit-archive-url"
    /// Uses large, infrequent batches, because each object costs a request.
    let batching = Batching(countMax: 5_000, interval: .seconds(60))
    let folder: S3Folder

    func deliver(_ events: [CloudTrailEvent], region: String) async throws {
        var remainingEvents = events[...]
        while let firstEvent = remainingEvents.first {
            let (name, content, count) = try await runBlocking { [remainingEvents] in
                let day = firstEvent.time.prefix(10)
                let events = remainingEvents.prefix { $0.time.hasPrefix(day) }
                let lastHead = (events.last ?? firstEvent).entry.head
                let numbers = [firstEvent.entry.head.count, lastHead.count].map {
                    ("0000000000000000" + String($0)).suffix(16)
                }
                .joined(separator: "-")
                let file = "node-\(firstEvent.entry.node)-\(numbers)-\(lastHead.link.description.prefix(8))"
                let name = "\(region)/\(day.replacing("-", with: "/"))/\(file)"
                return (name, try Gzip.compress(events.flatMap { ($0.json.asOneLine + "\n").utf8 }), events.count)
            }
            do {
                try await folder.put(name + ".jsonl.gz", content, type: "application/gzip")
            } catch let refusal as ClientFailure where !refusal.isRetryable {
                // A write-once store rejects the name if an earlier attempt stored the object but its response was
                // lost.
                let retryName = "\(name)-retry-\(UInt32.random(in: .min ... .max)).jsonl.gz"
                do { try await folder.put(retryName, content, type: "application/gzip") } catch { throw refusal }
            }
            remainingEvents = remainingEvents.dropFirst(count)
        }
    }
}
