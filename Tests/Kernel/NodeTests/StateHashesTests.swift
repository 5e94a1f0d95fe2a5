import Testing

@testable import Crypto

@testable import Node

@Suite("Detection of diverged state")
struct StateHashesTests {
    private func makeHashes(_ texts: [UInt64: String]) -> StateHashes {
        let hashes = StateHashes()
        for (index, text) in texts.sorted(by: { $0.key < $1.key }) {
            hashes.add(SHA256.hash(text.utf8.span.bytes), at: index)
        }
        return hashes
    }

    @Test("a node that disagrees with the majority finds the first differing entry")
    func loneDivergence() {
        let good = makeHashes([64: "a", 128: "b", 192: "c"])
        let bad = makeHashes([64: "a", 128: "x", 192: "y"])
        #expect(bad.divergence(from: [good.all, good.all], voterCount: 3) == 128)
        #expect(good.divergence(from: [good.all, bad.all], voterCount: 3) == nil)
        #expect(good.divergence(from: [good.all, good.all], voterCount: 3) == nil)
    }

    @Test("row checksums are compared at the latest entry that both nodes have recorded")
    func checksums() {
        let own = makeHashes([64: "a"])
        let peer = makeHashes([64: "a"])
        own.add(checksum: 1, at: 70, isPeriodic: false)
        peer.add(checksum: 1, at: 71, isPeriodic: false)
        #expect(own.compare(checksums: peer.recentChecksums) == nil)
        own.add(checksum: 2, at: 80, isPeriodic: true)
        peer.add(checksum: 3, at: 80, isPeriodic: true)
        for index: UInt64 in 81..<90 { peer.add(checksum: index, at: index, isPeriodic: false) }
        #expect(
            own.compare(checksums: peer.recentChecksums)
                == .init(index: 80, isEqual: false))
        #expect(own.divergence(fromChecksums: [peer.recentChecksums, peer.recentChecksums], voterCount: 3) == 80)
    }

    @Test("no divergence is reported unless a majority agrees on the same entry")
    func noMajority() {
        let mine = makeHashes([64: "a"])
        #expect(mine.divergence(from: [makeHashes([64: "x"]).all], voterCount: 3) == nil)
        #expect(mine.divergence(from: [makeHashes([64: "x"]).all, makeHashes([64: "y"]).all], voterCount: 3) == nil)
        #expect(mine.divergence(from: [makeHashes([128: "x"]).all, makeHashes([128: "x"]).all], voterCount: 3) == nil)
    }
}
