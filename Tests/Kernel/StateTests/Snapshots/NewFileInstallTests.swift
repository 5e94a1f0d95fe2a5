import Foundation
import Keyring
import LMDB
import Synchronization
import Testing
import Threads

@testable import Secrets
@testable import State
@testable import StateSupport

@Suite("Installing a large snapshot in a new file")
struct NewFileInstallTests {
    private let keyring = Keyring.forTesting()
    private let directory: SnapshotDirectory

    init() throws { directory = try SnapshotDirectory() }

    private static func limits(spareByteCount: Int = 0) -> StateStore.NewFileLimits {
        var limits = StateStore.NewFileLimits()
        limits.snapshotByteCountMin = 0
        limits.spareByteCount = spareByteCount
        limits.timeout = .zero
        return limits
    }

    private func inode(of store: StateStore) throws -> Int? {
        try FileManager.default.attributesOfItem(atPath: store.environment.path + "/data.mdb")[.systemFileNumber]
            as? Int
    }

    private func expectNoLeftovers(in store: StateStore) throws {
        let names = try FileManager.default.contentsOfDirectory(atPath: store.environment.path)
        #expect(names.sorted() == ["data.mdb", "lock.mdb"])
    }

    @Test(arguments: [0, 100])
    func `the state has the snapshot's rows and checksums, and goes on`(earlierMutations: Int) throws {
        let source = try StoreFixture.rich(keyring: keyring, largeValues: 3)
        let written = try source.store.writeSnapshot(to: directory.image, attachment: [])
        let target =
            earlierMutations == 0
            ? try StoreFixture(keyring: keyring)
            : try StoreFixture.rich(keyring: keyring, seed: 4, mutations: earlierMutations)
        let oldInode = try inode(of: target.store)
        var shown: [UInt64] = []
        let summary = try target.store.install(snapshot: directory.image, limits: Self.limits()) { shown.append($0) }
        #expect(summary == written && shown == [source.index])
        #expect(try inode(of: target.store) != oldInode)
        #expect(try target.dump() == source.dump())
        for store in [source.store, target.store] {
            try store.environment.write { txn in try store.passNoop(at: source.index + 1, term: 0, in: &txn) }
        }
        #expect(target.store.environment.contentChecksum == source.store.environment.contentChecksum)
        #expect(try FileReader(directory: target.store.environment.path)?.verify() == .intact)
        try expectNoLeftovers(in: target.store)
    }

    @Test func `a disk without room for a second file gets the rows in place`() throws {
        let source = try StoreFixture.rich(keyring: keyring)
        try source.store.writeSnapshot(to: directory.image, attachment: [])
        let target = try StoreFixture(keyring: keyring)
        let oldInode = try inode(of: target.store)
        try target.store.install(snapshot: directory.image, limits: Self.limits(spareByteCount: .max))
        #expect(try inode(of: target.store) == oldInode)
        #expect(try target.dump() == source.dump())
    }

    @Test func `a damaged snapshot leaves the old state, and no file`() throws {
        try StoreFixture.rich(keyring: keyring).store.writeSnapshot(to: directory.image, attachment: [])
        let url = URL(fileURLWithPath: directory.image)
        try Data(contentsOf: url).dropLast().write(to: url)
        let target = try StoreFixture.rich(keyring: keyring, seed: 4, mutations: 100)
        let before = try target.dump()
        #expect(throws: SnapshotError.self) {
            try target.store.install(snapshot: directory.image, limits: Self.limits())
        }
        #expect(try target.dump() == before)
        try expectNoLeftovers(in: target.store)
    }

    @Test func `a reader that outlasts the timeout keeps the old rows, and does not prevent the installation`() throws {
        let source = try StoreFixture.rich(keyring: keyring, seed: 3)
        try source.store.writeSnapshot(to: directory.image, attachment: [])
        let target = try StoreFixture.rich(keyring: keyring, seed: 4, mutations: 100)
        let (store, image) = (target.store, directory.image)
        try store.environment.read { txn in
            let before = try store.position(in: txn)
            WorkerThread("test") {
                _ = try? store.install(snapshot: image, limits: Self.limits())
            }
            .join()
            #expect(try store.position(in: txn) == before)
        }
        #expect(try target.dump() == source.dump())
        try expectNoLeftovers(in: store)
    }
}
