import Testing

@testable import Backups

struct ClockJumpTests {
    /// The clock is wrong from second 1,000 to 1,010, while entries 21 to 30 are committed and a snapshot is saved.
    private func stored(error: Int64, storesJumps: Bool) -> StoredSeries {
        var stored = StoredSeries(from: 0, to: 999)
        stored.save(20, at: 1_001 + error)
        stored.ship(21...30, at: 1_005 + error)
        stored.save(31, at: 1_020)
        stored.ship(31...40, at: 1_021)
        stored.ship(41...50, at: 2_000)
        if storesJumps {
            stored.jump(after: 20, from: 1_000, to: 1_000 + error)
            stored.jump(after: 30, from: 1_010 + error, to: 1_010)
        }
        return stored
    }

    @Test(arguments: [-172_800, -120, 120, 172_800] as [Int64])
    func momentsBeforeAndAfterAWrongClockKeepTheirPlaces(error: Int64) {
        let stored = stored(error: error, storesJumps: true)
        let catalog = BackupCatalog(of: stored)
        for seconds: Int64 in [1, 500, 950, 999] {
            #expect(catalog.snapshot(at: seconds) == stored.snapshots[0].name)
            #expect(stored.series.period(at: StoredSeries.time(seconds)).startIndex == 0)
        }
        for seconds: Int64? in [1_020, 1_125, 2_000, nil] {
            #expect(catalog.snapshot(at: seconds) == stored.snapshots[2].name)
        }
        #expect(catalog.snapshot(at: 2_001) == nil)
        #expect(stored.series.lastTime() == StoredSeries.time(2_000))
    }

    @Test(arguments: [-172_800, 172_800] as [Int64])
    func aStepBackShowsInTheSegmentsAlone(error: Int64) {
        let stored = stored(error: error, storesJumps: false)
        var catalog = BackupCatalog(of: stored)
        #expect(stored.series.jumps.count == 1)
        #expect(catalog.snapshot(at: 1_500) == stored.snapshots[2].name)
        catalog.preferPeriod(of: 10, in: stored.schedule)
        #expect(catalog.snapshot(at: 500) == stored.snapshots[0].name)
    }
}
