import Testing

@testable import Crypto

@testable import Node

@Suite("A state that differs is found")
struct StateHashesTests {
    private func told(_ texts: [UInt64: String]) -> StateHashes {
        let hashes = StateHashes()
        for (index, text) in texts.sorted(by: { $0.key < $1.key }) { hashes.add(SHA256.hash(text.utf8.span.bytes), at: index) }
        return hashes
    }

    @Test("by the node that is alone with it, at the first entry where it is")
    func alone() {
        let good = told([64: "a", 128: "b", 192: "c"])
        let bad = told([64: "a", 128: "x", 192: "y"])
        #expect(bad.divergence(from: [good.all, good.all], voterCount: 3) == 128)
        #expect(good.divergence(from: [good.all, bad.all], voterCount: 3) == nil)
        #expect(good.divergence(from: [good.all, good.all], voterCount: 3) == nil)
    }

    @Test("by the checksums of the rows, at the latest entry that both have marked")
    func checksums() {
        let (own, peer) = (told([64: "a"]), told([64: "a"]))
        own.add(checksum: 1, at: 70, isPeriodic: false)
        peer.add(checksum: 1, at: 71, isPeriodic: false)
        #expect(own.compare(changes: peer.all, checksums: peer.recentChecksums) == nil)
        #expect(own.compare(changes: peer.all, checksums: nil) == .init(index: 64, isEqual: true, coversRows: false))
        own.add(checksum: 2, at: 80, isPeriodic: true)
        peer.add(checksum: 3, at: 80, isPeriodic: true)
        for index: UInt64 in 81..<90 { peer.add(checksum: index, at: index, isPeriodic: false) }
        #expect(own.compare(changes: peer.all, checksums: peer.recentChecksums) == .init(index: 80, isEqual: false, coversRows: true))
        #expect(own.divergence(fromChecksums: [peer.recentChecksums, peer.recentChecksums], voterCount: 3) == 80)
    }

    @Test("not while those who say so are no majority, or do not agree, or speak of other entries")
    func noMajority() {
        let mine = told([64: "a"])
        #expect(mine.divergence(from: [told([64: "x"]).all], voterCount: 3) == nil)
        #expect(mine.divergence(from: [told([64: "x"]).all, told([64: "y"]).all], voterCount: 3) == nil)
        #expect(mine.divergence(from: [told([128: "x"]).all, told([128: "x"]).all], voterCount: 3) == nil)
    }
}
