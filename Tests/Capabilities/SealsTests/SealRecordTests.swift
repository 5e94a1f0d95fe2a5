import ByteCodec
import LMDB
import Testing

import struct Raft.NodeID

@testable import Backups

@testable import Keyring

@testable import Seals

@testable import State
@testable import StateSupport

@Suite("The replicated seal record")
struct SealRecordTests {
    let seal = Seal(.initial, recipient: SealRecipient(bytes: [7]))
    let one = NodeID(1)

    @Test("commands and the record have a stable encoding")
    func bytes() throws {
        let sealBytes = Array("\u{4}file\u{4}file\u{0}\u{1}\u{7}".utf8)
        let number: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 1]
        let cases: [(SealCommand, [[UInt8]])] = [
            (.addShared(seal), [[2], sealBytes]), (.setOwnSeals(one, [seal]), [[1], number, [1], sealBytes]),
            (.removeShared(name: "x"), [[3, 1, 0x78]]),
            (.close(number: 1), [[4], number]),
        ]
        var record = SealRecord()
        for (command, expected) in cases {
            var written: [UInt8] = []
            written.write(command)
            let read = try ByteReader.decode(written.span.bytes) { reader throws(DecodingFailure) in
                try reader.sealCommand()
            }
            #expect(written == Array(expected.joined()) && read == command)
            record = try record.applying(by: command, nodes: [one])
        }
        let parts: [[UInt8]] = [[1, 1], sealBytes, [1], number, [1], sealBytes, number, [1], number]
        let encoded = record.encoded
        let read = try SealRecord(decoding: encoded.span.bytes)
        #expect(encoded == Array(parts.joined()) && read == record)
    }

    @Test("a node's last seal cannot be removed, in either order of removals")
    func lastSeal() throws {
        let record = try SealRecord().applying(by: .addShared(seal), nodes: [one]).applying(
            by: .setOwnSeals(one, [seal]), nodes: [one])
        let removals: [SealCommand] = [.setOwnSeals(one, []), .removeShared(name: "file")]
        for (first, second) in zip(removals, removals.reversed()) {
            let between = try record.applying(by: first, nodes: [one])
            #expect(throws: SealFailure.lastSeal(one)) { try between.applying(by: second, nodes: [one]) }
        }
    }

    @Test("a node's seals replace its wrapped root key, and are removed with the node")
    func nodes() throws {
        let fixture = try StoreFixture(schema: Schema([SealsState.description, BackupsState.description]))
        _ = try fixture.createCluster()
        _ = try fixture.createToken("t")
        _ = try fixture.admit("second", token: "t")
        try fixture.apply(.backups(.registerSeal(one, RootSeal(kind: "file", wrappedKey: [1]))))
        try fixture.apply(.seals(.setOwnSeals(one, [seal])))
        #expect(try fixture.store.backups.record().seals.isEmpty)
        #expect(try SealRecord.current(in: fixture.store).allSeals == [seal])
        _ = try fixture.cluster(.removeNode(one))
        #expect(try SealRecord.current(in: fixture.store).allSeals.isEmpty)
    }

    @Test("the last close can be read while the members cannot")
    func lastCloseWithDamagedMembers() throws {
        let fixture = try StoreFixture(schema: Schema([SealsState.description]))
        _ = try fixture.createCluster()
        try fixture.apply(.seals(.close(number: 7)))
        let garbage = [UInt8](repeating: 0, count: 64)
        try fixture.store.environment.write { txn in
            try fixture.store.tables.nodes.raw.put(garbage.span.bytes, garbage.span.bytes, in: &txn)
        }
        #expect(throws: (any Error).self) { try fixture.store.nodes() }
        let lastClose = try SealRecord.lastClose(in: fixture.store)
        #expect(lastClose.number == 7 && lastClose.nodes == [one])
    }
}
