import Crypto
import Keyring
import Testing

@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Segments of the log bring a restored state to any later entry")
struct ReplayTests {
    private let keyring = Keyring.forTesting()
    private let source: StoreFixture
    private let entries: [Applier.Entry]

    init() throws {
        source = try StoreFixture(keyring: keyring)
        for name in ["a", "b", "c", "d"] { _ = try source.create(name, token: "t") }
        entries = source.log.enumerated().map { [keyring] offset, mutation in
            let sealed = keyring.sealLogEntry(mutation.encode().span.bytes)
            return Applier.Entry(index: UInt64(offset + 1), term: 0, content: .sealed(sealed), byteCount: sealed.count)
        }
    }

    private func segment(_ range: ClosedRange<Int>, hash: Digest? = nil) -> LogSegment {
        LogSegment(
            lastIndex: UInt64(range.upperBound), entries: Array(entries[(range.lowerBound - 1)..<range.upperBound]),
            stateHash: hash)
    }

    @Test func overlappingSegmentsGiveTheSameRows() throws {
        let target = try StoreFixture(keyring: keyring)
        let files = [segment(1...3), segment(2...4, hash: try source.store.committedStateHash())].map {
            $0.sealed(as: "name", with: keyring)
        }
        let segments = try files.map { try LogSegment(opening: $0, named: "name", with: keyring) }
        #expect(try target.store.replay(segments, until: .index(4)))
        #expect(try target.dump() == source.dump())
    }

    @Test func decryptingInAdvanceGivesTheSameRowsAndLeavesForeignEntriesSealed() throws {
        let target = try StoreFixture(keyring: keyring)
        let schema = target.store.schema
        let whole = segment(1...4, hash: try source.store.committedStateHash())
        #expect(try target.store.replay([whole.decrypted(with: keyring, schema: schema)], until: .index(4)))
        #expect(try target.dump() == source.dump())
        #expect(whole.decrypted(with: Keyring.forTesting(), schema: schema).encode() == whole.encode())
    }

    @Test func aReplayStopsBeforeTheFirstLaterMutationAndCanContinue() throws {
        let target = try StoreFixture(keyring: keyring)
        #expect(try target.store.replay([segment(1...4)], until: .time(source.log[1].at)))
        #expect(try target.store.committedIndex() == 2)
        #expect(try !target.store.replay([segment(1...4)], until: .index(9)))
        #expect(try target.dump() == source.dump())
    }

    @Test func aGapAndAnotherHistoryAreRefused() throws {
        let target = try StoreFixture(keyring: keyring)
        for segments in [
            [segment(1...2), segment(4...4)], [segment(1...2), segment(3...4, hash: SHA256.hash(RawSpan()))],
        ] {
            let failure = #expect(throws: ReplayFailure.self) { try target.store.replay(segments, until: .index(9)) }
            #expect(failure?.segmentNumber == 1)
        }
    }

    @Test func aReplayFollowsAnUpgradeUpToThisRelease() throws {
        func upgrade(to level: FeatureLevel, at index: UInt64) -> [LogSegment] {
            let entry = Applier.Entry(index: index, term: 1, content: .membership([1], level), byteCount: 1)
            return [LogSegment(lastIndex: index, entries: [entry], stateHash: nil)]
        }
        let target = try StoreFixture(keyring: keyring, layout: .v0_9)
        #expect(try target.store.replay(upgrade(to: .newest, at: 1), until: .index(1)))
        #expect(try target.store.level() == .newest)
        #expect(throws: ReplayFailure.self) {
            try target.store.replay(upgrade(to: FeatureLevel(rawValue: 999), at: 2), until: .index(2))
        }
    }

    @Test func noByteCanBeChangedAndNoEndCutOff() throws {
        let file = segment(1...1).sealed(as: "name", with: keyring)
        for position in file.indices {
            var altered = file
            altered[position] ^= 1
            for bytes in [altered, Array(file[..<position])] {
                #expect(throws: LogSegment.Failure.self) {
                    try LogSegment(opening: bytes, named: "name", with: keyring)
                }
            }
        }
        #expect(throws: LogSegment.Failure.misnamed) { try LogSegment(opening: file, named: "other", with: keyring) }
    }

    @Test func theEncodingIsStable() {
        let segment = LogSegment(
            lastIndex: 3,
            entries: [.noop, .sealed([7]), .membership([8], .v0_10)].map {
                Applier.Entry(index: 0, term: 2, content: $0, byteCount: 0)
            }, stateHash: nil)
        let term: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 2]
        let parts: [[UInt8]] = [[0, 0, 0, 0, 0, 0, 0, 3, 3], term, [1], term, [2, 1, 7], term, [3, 1, 8, 0, 9], [0]]
        #expect(segment.encode() == parts.flatMap { $0 })
    }
}
