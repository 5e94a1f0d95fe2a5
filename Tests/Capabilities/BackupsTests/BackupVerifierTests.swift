import Operator
import Testing

@testable import Backups

struct BackupVerifierTests {
    private var stored = StoredSeries(from: 0, to: 50)

    init() {
        stored.ship(21...30, at: 60)
        stored.ship(31...40, at: 70)
        let keyring = KeyringName(index: 20, keys: StoredSeries.keys, byteCount: 90)
        stored.files.append(ChangeFile(name: keyring.text(in: stored.schedule), byteCount: 90))
    }

    private func findings(_ stored: StoredSeries, keptCount: Int = 2) -> [String] {
        BackupVerifier.findings(
            of: stored.series, listing: stored.snapshots, keptCount: keptCount,
            in: DirectoryStore(address: "/backups"),
            at: StoredSeries.time(100)
        ).map(\.code)
    }

    @Test func everyMissingOrCutFileIsNoticed() {
        let status = ShippingStatus.State(
            schedule: stored.schedule, newestBase: stored.series.bases.last, chain: 10...40,
            lastKeyring: StoredSeries.keys)
        func isNoticed(_ damage: (inout StoredSeries) -> Void) -> Bool {
            var damaged = stored
            damage(&damaged)
            return status.hasLostFiles(in: damaged.series, listing: damaged.snapshots)
        }
        #expect(!isNoticed { _ in })
        #expect(isNoticed { $0.snapshots = [] })
        #expect(isNoticed { $0.snapshots[0].byteCount -= 1 })
        for place in stored.files.indices {
            #expect(isNoticed { $0.files.remove(at: place) })
            #expect(isNoticed { $0.files[place].byteCount = 89 })
        }
    }

    @Test(arguments: [false, true])
    func aPastLossIsAFindingAndLeavesTheRanges(isCut: Bool) {
        var stored = stored
        stored.save(40, at: 80)
        #expect(findings(stored).isEmpty)
        if isCut { stored.files[2].byteCount = 0 } else { stored.files.remove(at: 2) }
        #expect(findings(stored) == ["backup-incomplete"])
        #expect(BackupCatalog(of: stored).ranges.map(\.range.end) == [50, 80].map(StoredSeries.time))
    }

    /// The keys are rotated twice between two snapshots. Each bit of `keptFiles` stands for one keyring.
    @Test(arguments: 0..<8)
    func aLostKeyringIsAFindingIfNoOtherHasItsKeys(keptFiles: Int) {
        var stored = stored
        let olderTerms: [ClosedRange<UInt32>] = [1...2, 2...2, 2...3]
        let keptTerms = olderTerms.indices.filter { keptFiles >> $0 & 1 == 1 }.map { olderTerms[$0] }
        for terms in keptTerms + [3...3] {
            let keyring = KeyringName(index: 30, keys: KeyringVersion(terms: terms, seals: "ab"), byteCount: 90)
            stored.files.append(ChangeFile(name: keyring.text(in: stored.schedule), byteCount: 90))
        }
        stored.save(40, at: 80, keys: KeyringVersion(terms: 3...3, seals: "ab"))
        #expect(findings(stored) == (keptTerms.isEmpty ? ["backup-incomplete"] : []))
    }

    @Test func aDeletedSnapshotIsAFindingUnlessItWasPruned() {
        var stored = stored
        stored.save(40, at: 80)
        stored.snapshots.removeFirst()
        #expect(findings(stored) == ["backup-incomplete"])
        #expect(findings(stored, keptCount: 1).isEmpty)
    }

    @Test func aNodeListsACutSegmentOnlyUntilItIsShippedAgain() {
        var stored = stored
        stored.files[3].byteCount = 1
        #expect(ChangeFile.namesForReplay(of: stored.files).contains(stored.files[3].name))
        stored.ship(31...45, at: 75)
        let series = BackupSeries(stored.schedule, names: ChangeFile.namesForReplay(of: stored.files))
        #expect(series.chain(after: 10).map(\.lastIndex) == [20, 30, 45])
    }

    @Test func aRestoreAvoidsACutSnapshot() {
        var stored = stored
        stored.save(30, at: 61)
        stored.snapshots[1].byteCount = 5
        #expect(BackupCatalog(of: stored).listedSnapshots.map(\.damaged) == [true, nil])
        for seconds: Int64? in [65, nil] {
            #expect(BackupCatalog(of: stored).snapshot(at: seconds) == stored.snapshots[0].name)
        }
    }

    @Test func aSnapshotFromTheFutureIsAFinding() {
        var stored = stored
        stored.save(30, at: 172_800)
        #expect(findings(stored) == ["backup-dated-ahead"])
    }
}
