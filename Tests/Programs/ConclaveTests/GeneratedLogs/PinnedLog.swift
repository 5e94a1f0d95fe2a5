import ByteCodec
import CZstd
import Crypto
import Foundation
import LMDB
import Testing

@testable import Keyring
@testable import State
@testable import StateSupport

/// A generated log of one level, with the state hashes that were computed when it was recorded. Its file is compressed
/// with zstd:
///
///     keyring | root key | snapshot | entries | final state hash
///     entry: index (8) | term (8) | kind (1) | content | start of the state hash (2)
///
/// The keys protect nothing but random bytes. Mutations are stored in plaintext, so that they compress.
struct PinnedLog {
    struct Entry {
        var entry: Applier.Entry
        /// The start of the state hash after the entry, which locates a difference.
        var hashPrefix: [UInt8]
    }

    private enum Kind: UInt8 {
        case noop = 1
        case mutation = 2
        case membership = 3
    }

    /// The folder with the samples of all releases.
    static let releasesFolder =
        #filePath.split(separator: "/").dropLast(4).map { "/\($0)" }.joined() + "/Clients/releases"
    private static let hashPrefixByteCount = 2

    /// The keys of all terms.
    private let keyring: Keyring
    /// The state before the first entry.
    private let snapshot: [UInt8]
    private(set) var entries: [Entry] = []
    private(set) var stateHash: [UInt8] = []

    var commands: [Command] {
        entries.compactMap { if case .mutation(let mutation) = $0.entry.content { mutation.command } else { nil } }
    }

    static func path(of level: FeatureLevel) -> String { "\(releasesFolder)/logs/level-\(level.rawValue).zst" }

    /// Applies the entries to the snapshot, and returns the state hash after each. The hash also covers the outcomes.
    func replay() throws -> [[UInt8]] {
        let start = GeneratedLog.Checkpoint(index: 0, rows: [], snapshot: snapshot, keyring: keyring)
        let fixture = try start.install()
        defer { withExtendedLifetime(fixture) {} }
        let store = fixture.store
        return try store.environment.writeWithoutSync { txn in
            let deferred = DeferredPendingRecords()
            var hashes: [[UInt8]] = []
            for pinned in entries {
                _ = try store.apply(pinned.entry, in: &txn, deferring: deferred)
                hashes.append(try store.stateHash(in: txn).bytes)
            }
            try store.store(deferred, in: &txn)
            return hashes
        }
    }

    // MARK: Recording

    /// Pins a log that ends at `level` to the hashes of this build.
    init(_ log: GeneratedLog, level: FeatureLevel) throws {
        keyring = try log.allKeys()
        snapshot = log.checkpoints[0].snapshot
        for var entry in log.entries {
            if let mutation = entry.mutation(with: keyring, schema: GeneratedLog.schema) {
                entry.content = .mutation(mutation)
            }
            entries.append(Entry(entry: entry, hashPrefix: []))
        }
        // Skipping indexes lets the first outcomes be pruned, which some levels do only at every 64th entry.
        let pruningIndex = (StateLimits.deduplicationEntryCount / 64 + 3) * 64
        for index in [pruningIndex - 1, pruningIndex] {
            let mutation = Mutation(
                account: StoreFixture.account, at: StoreFixture.start, keyTerm: keyring.terms.upperBound, level: level,
                command: .createAccount)
            let term = entries[entries.count - 1].entry.term
            let entry = Applier.Entry(index: index, term: term, content: .mutation(mutation), byteCount: 0)
            entries.append(Entry(entry: entry, hashPrefix: []))
        }
        let hashes = try replay()
        try #require(hashes[log.entries.count - 1] == log.stateHashes[log.entries.count - 1].bytes)
        for position in entries.indices {
            entries[position].hashPrefix = Array(hashes[position].prefix(Self.hashPrefixByteCount))
        }
        stateHash = hashes[hashes.count - 1]
    }

    func write(to path: String) throws {
        var bytes: [UInt8] = []
        bytes.write(field: keyring.encoded)
        bytes.write(field: keyring.rootKey.withUnsafeBytes { [UInt8]($0) })
        bytes.write(field: snapshot)
        bytes.write(count: entries.count)
        for pinned in entries {
            bytes.write(pinned.entry.index)
            bytes.write(pinned.entry.term)
            switch pinned.entry.content {
            case .noop: bytes.write(Kind.noop.rawValue)
            case .mutation(let mutation):
                bytes.write(Kind.mutation.rawValue)
                bytes.write(field: mutation.encode())
            case .membership(let encoded, let level):
                bytes.write(Kind.membership.rawValue)
                bytes.write(field: encoded)
                bytes.write(level.rawValue)
            case .sealed: preconditionFailure("the keys of all terms open every entry")
            }
            bytes.write(raw: pinned.hashPrefix)
        }
        bytes.write(field: stateHash)

        let capacity = ZSTD_compressBound(bytes.count)
        var compressed = [UInt8](repeating: 0, count: capacity)
        let count = ZSTD_compress(&compressed, capacity, bytes, bytes.count, 19)
        try #require(ZSTD_isError(count) == 0)
        try Data(compressed.prefix(count)).write(to: URL(fileURLWithPath: path))
    }

    // MARK: Reading

    init(level: FeatureLevel) throws {
        let compressed = try content(of: Self.path(of: level))
        let count = try #require(Int(exactly: ZSTD_getFrameContentSize(compressed, compressed.count)))
        var decompressed = [UInt8](repeating: 0, count: count)
        let decompressedCount = ZSTD_decompress(&decompressed, count, compressed, compressed.count)
        try #require(decompressedCount == count)

        let bytes = decompressed
        let parts = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            (
                keyring: try reader.field(), rootKey: try reader.field(), snapshot: try reader.field(),
                entries: try Self.readEntries(from: &reader), stateHash: try reader.field()
            )
        }
        let file = try #require(KeyringFile(decoding: parts.keyring))
        keyring = try Keyring(file, rootKey: parts.rootKey.withUnsafeBytes { SecretBytes(copying: $0) })
        snapshot = parts.snapshot
        entries = parts.entries
        stateHash = parts.stateHash
    }

    private static func readEntries(from reader: inout ByteReader) throws(DecodingFailure) -> [Entry] {
        var entries: [Entry] = []
        for _ in 0..<(try reader.count()) {
            var entry = Applier.Entry(
                index: try reader.number(), term: try reader.number(), content: .noop, byteCount: 0)
            switch Kind(rawValue: try reader.number()) {
            case .noop: break
            case .mutation:
                let encoded = try reader.field()
                entry.content = .mutation(try Mutation(decoding: encoded.span.bytes, schema: GeneratedLog.schema))
            case .membership:
                entry.content = .membership(try reader.field(), FeatureLevel(rawValue: try reader.number()))
            case nil: throw .unknownValue
            }
            entries.append(Entry(entry: entry, hashPrefix: try reader.bytes(hashPrefixByteCount)))
        }
        return entries
    }
}
