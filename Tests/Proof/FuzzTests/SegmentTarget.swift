import Keyring

@testable import Backups
@testable import State

/// Fuzzes the files of a continuous backup. The input serves as a file, as a file's plaintext, and as a name.
extension FuzzTarget {
    private static let segmentKeyring = Keyring.forTesting()

    private static var segment: LogSegment {
        let contents: [Applier.Entry.Content] = [.noop, .sealed([1, 2, 3]), .membership([4], .newest)]
        return LogSegment(
            lastIndex: 7, entries: contents.map { Applier.Entry(index: 0, term: 1, content: $0, byteCount: 0) },
            stateHash: MachinePosition.initial.stateHash,
            commitTimes: CommitTimes(marks: [
                .init(lastIndex: 7, time: Timestamp(millisecondsSince1970: 9), isExact: true)
            ]))
    }

    static let logSegments = FuzzTarget(
        "log-segments",
        seeds: [
            segment.encode(), segment.sealed(as: "name", with: segmentKeyring),
            Array("conclave-0123abcd-1-log-9-5-1000\nconclave-0123abcd-1-base-4-1-1-1-1-ab".utf8),
            Array("conclave-0123abcd-1-log-9-5-1000.80\nconclave-0123abcd-1-jump-6-9000-1".utf8),
        ]
    ) { input in
        let names = String(decoding: input, as: UTF8.self).split(separator: "\n").map(String.init)
        let catalog = BackupCatalog(DirectoryStore(address: "/backups"), snapshots: names, changeFiles: names)
        _ = (catalog.restorableRanges, try? catalog.snapshot(for: .latest))
        let decoded = try? LogSegment(decoding: input.span.bytes)
        if let decoded {
            let file = decoded.sealed(as: "name", with: segmentKeyring)
            let reopened = try? LogSegment(opening: file, named: "name", with: segmentKeyring)
            precondition(reopened?.encode() == decoded.encode(), "a segment must read back as it was written")
        }
        return decoded != nil || catalog.allSeries.contains { $0.lastChainStart != nil }
            || (try? LogSegment(opening: input, named: "name", with: segmentKeyring)) != nil
    }
}
