import ByteCodec
import Crypto
import Keyring
import LMDB
import SeededRandom
import Synchronization
import Testing

@testable import Replicas
@testable import State
@testable import StateSupport

/// Serialized, because the tests share each seed's log.
@Suite("Random logs of every command of the shipped schema", .serialized)
struct GeneratedLogTests {
    private static let seeds: ClosedRange<UInt64> = 1...(isLongRun ? 12 : 1)
    private static let logs = Mutex<[UInt64: GeneratedLog]>([:])

    private func log(_ seed: UInt64) throws -> GeneratedLog {
        let log = try Self.logs.withLock { $0[seed] } ?? LogGenerator.generateLog(seed: seed)
        Self.logs.withLock { $0[seed] = log }
        return log
    }

    private func expectRows(of checkpoint: GeneratedLog.Checkpoint, in fixture: StoreFixture) throws {
        let rows = try fixture.dump()
        let differingTable = zip(rows, checkpoint.rows).first { $0 != $1 }?.0.table
        #expect(differingTable == nil && rows.count == checkpoint.rows.count, "after entry \(checkpoint.index)")
    }

    @Test(arguments: seeds)
    func everyCommandIsGeneratedAndTakesEffect(seed: UInt64) throws {
        let missing = try log(seed).coverage.missing
        #expect(missing.isEmpty, "propose these in Generators/, in a state in which they change a row")
    }

    /// A release stops at a command that it cannot decode. Its pinned log has every tag and case that it knows.
    @Test func aCommandThatTheOldestServedLevelLacksDeclaresAHigherLevel() throws {
        var proposable = CommandCoverage(of: GeneratedLog.schema)
        for mutation in try log(1).proposals where mutation.command.level <= .oldestServed {
            proposable.recordEffect(of: mutation.command)
        }
        func proposableButUnknown(at level: FeatureLevel) throws -> [String] {
            var known = CommandCoverage(of: GeneratedLog.schema)
            for command in try PinnedLog(level: level).commands { known.recordEffect(of: command) }
            return known.missing.filter(proposable.effective.contains)
        }
        #expect(try proposableButUnknown(at: .oldestServed) == [], "declare the newest level in their `level`")
        #expect(try proposableButUnknown(at: .v0_1).contains("State.ClusterCommand.revokeJoinToken"))
    }

    @Test(arguments: seeds)
    func comparisonUnderstandsEveryRow(seed: UInt64) throws {
        var unknownRows: Set<String> = []
        var earlier = try StoreFixture(schema: GeneratedLog.schema)
        for checkpoint in try log(seed).checkpoints {
            let later = try checkpoint.install()
            try StateComparison(kept: earlier.store, discarded: later.store).forEachChange { table, kept, discarded in
                // Generated users have only the members that `apply` reads.
                guard table != "identities" else { return }
                if let summary = kept ?? discarded, summary.type == "row" { unknownRows.insert(summary.name) }
            }
            earlier = later
        }
        #expect(unknownRows.isEmpty, "add or correct a ComparisonRule of the capability")
    }

    @Test(arguments: seeds)
    func everyRowOfATypedTableHasOneTypeThatKeepsItsBytes(seed: UInt64) throws {
        let types = GeneratedLog.schema.rows
        let typedTables = Set(types.map { $0.table.name })
        var problems: Set<String> = []
        for checkpoint in try log(seed).checkpoints {
            for row in checkpoint.rows where typedTables.contains(row.table) {
                guard let type = types.first(where: { $0.owns(row.key, inTable: row.table) }) else {
                    problems.insert("no type owns \(row.table) \(row.key.prefix(2))")
                    continue
                }
                let (key, stored) = (row.key, row.value)
                let content =
                    type.table.isSealed
                    ? try checkpoint.keyring.openRecord(stored.span.bytes, table: row.table, key: key.span.bytes)
                    : stored
                // A type without prefixes of its own differs from the owner only later in the key.
                let sharingTypes = types.filter {
                    $0.ownPrefixes.isEmpty && $0.table === type.table && $0.prefix == type.prefix
                }
                let encodings = ([type] + sharingTypes).map { (try? $0.init(decoding: content.span.bytes))?.encoded }
                if !encodings.contains(content) {
                    problems.insert("\(type) does not keep its bytes")
                }
            }
        }
        #expect(problems == [])
    }

    @Test func absentRefusedAndIneffectiveCommandsAreMissing() throws {
        let generator = try LogGenerator(seed: 1, continuing: StoreFixture(schema: GeneratedLog.schema))
        try generator.createCluster()
        try generator.submit(.cluster(.admitNode(tokenHash: .of("unknown"), .of("refused"))))
        try generator.submit(.migrate)
        let missing = Set(generator.log.coverage.missing)
        #expect(missing.isDisjoint(with: ["tag 15", "tag 15, variant 1", "State.ClusterCommand.createCluster"]))
        #expect(missing.isSuperset(of: ["tag 45", "tag 15, variant 2", "State.ClusterCommand.authority"]))
        #expect(missing.isSuperset(of: ["State.ClusterCommand.admitNode", "tag \(MigrationStep.tags[0])"]))
    }

    @Test(arguments: seeds)
    func commandsSurviveEncodingAndDeclareTheirWrappedKeys(seed: UInt64) throws {
        for mutation in try log(seed).proposals {
            let bytes = mutation.encode()
            let decoded = try Mutation(decoding: bytes.span.bytes, schema: GeneratedLog.schema)
            if decoded != mutation { Issue.record("\(mutation) decodes as \(decoded)") }
            let declaredTerms = Set(mutation.command.value.wrappedKeys(of: mutation.account).map(\.term))
            if declaredTerms != KeyTermScanner.terms(in: bytes) {
                Issue.record("wrong wrappedKeys: \(mutation.command)")
            }
        }
    }

    @Test(arguments: seeds)
    func aFollowerWithOtherAndLostTransactionsReachesTheSameState(seed: UInt64) throws {
        let log = try log(seed)
        let follower = try log.checkpoints[0].install(with: log.allKeys())
        let store = follower.store
        var random = SplitMix(seed: seed)
        for checkpoint in log.checkpoints {
            while case let start = Int(try store.committedIndex()), start < checkpoint.index {
                let end = min(start + Int.random(in: 1...60, using: &random), checkpoint.index)
                let batch = try log.entries[start..<end].map(store.opened)
                if random.chance(20) { try store.rollingBack { txn in _ = try store.apply(batch, in: &txn) } }
                let outcomes = try store.environment.writeWithoutSync { txn in try store.apply(batch, in: &txn) }
                try #require(outcomes == Array(log.outcomes[start..<end]), "entries \(start + 1) to \(end)")
                try #require(store.committedStateHash() == log.stateHashes[end - 1], "entries \(start + 1) to \(end)")
            }
            try expectRows(of: checkpoint, in: follower)
        }
    }

    @Test(arguments: seeds)
    func aSnapshotHasEveryRowAndNeedsNoRetiredKey(seed: UInt64) throws {
        for checkpoint in try log(seed).checkpoints {
            let fixture = try checkpoint.install()
            try expectRows(of: checkpoint, in: fixture)
            try fixture.store.verify()
            try fixture.store.checkRows()
            let oldestTerm = try fixture.store.rekeying().oldestTerm
            let outdatedRows = try KeyTermScanner.rows(needingKeysBefore: oldestTerm, in: fixture.store)
            #expect(outdatedRows.isEmpty, "after entry \(checkpoint.index)")
        }
    }

    @Test(arguments: seeds)
    func aKeyRotationKeepsEveryValueAndLeavesNothingUnderOldKeys(seed: UInt64) throws {
        for checkpoint in try log(seed).checkpoints.suffix(isLongRun ? 3 : 1) {
            let leader = try LogGenerator(seed: seed, continuing: checkpoint.install())
            let decryptedCounts = try leader.store.checkRows()
            try leader.submit(.rekey(.requestRotation))
            try leader.advanceRekeying(steps: 500)
            let term = leader.keyring.currentTerm
            #expect(term > checkpoint.keyring.terms.upperBound && leader.keyring.terms == term...term)
            #expect(try leader.store.checkRows() == decryptedCounts)
            let outdatedRows = try KeyTermScanner.rows(needingKeysBefore: term, in: leader.store)
            #expect(outdatedRows.isEmpty, "after entry \(checkpoint.index)")
        }
    }

    /// Replays from each snapshot to random entries, and then to the next snapshot's.
    @Test(arguments: seeds)
    func aReplayToAnEntryEqualsTheStateAtThatEntry(seed: UInt64) throws {
        let log = try log(seed)
        let keyring = try log.allKeys()
        var random = SplitMix(seed: seed)
        let segments = try stride(from: 0, to: log.entries.count, by: 100).map { start in
            // Segments overlap, as they do after a change of leader.
            let end = min(start + Int.random(in: 100...120, using: &random), log.entries.count)
            let segment = LogSegment(
                lastIndex: UInt64(end), entries: Array(log.entries[start..<end]), stateHash: log.stateHashes[end - 1])
            return try LogSegment(
                opening: segment.sealed(as: "segment", with: keyring), named: "segment", with: keyring)
        }
        for (base, target) in zip(log.checkpoints, log.checkpoints.dropFirst()) {
            let restored = try base.install(with: log.allKeys())
            let stops = (0..<5).map { _ in Int.random(in: base.index + 1...target.index, using: &random) }
            for index in stops.sorted() + [target.index] {
                try #require(try restored.store.replay(segments, until: .index(UInt64(index))))
                try #require(restored.store.committedStateHash() == log.stateHashes[index - 1], "entry \(index)")
            }
            try expectRows(of: target, in: restored)
        }
    }
}
