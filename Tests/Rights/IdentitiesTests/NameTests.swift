import Testing

@testable import Identities

struct NameTests {
    @Test("an access key's id tells the account", arguments: ["000000000000", "000000000001", "123456789012", "999999999999"])
    func accessKeyIDsTellTheAccount(_ account: String) {
        for random: UInt8 in [0x00, 0x5A, 0xFF] {
            for prefix in [AccessKeyID.Prefix.longTerm, .temporary] {
                let id = AccessKeyID.make(prefix: prefix, account: account, random: [UInt8](repeating: random, count: AccessKeyID.randomByteCount))
                #expect(id.count == 20)
                #expect(id.hasPrefix(prefix.rawValue))
                #expect(AccessKeyID.account(of: id) == account)
            }
        }
    }

    /// The layout is AWS's: tools that read accounts out of ids read ours.
    @Test func accessKeyIDsAreLaidOutAsByAWS() {
        #expect(AccessKeyID.make(prefix: .longTerm, account: "123456789012", random: [0, 0, 0, 0, 0]) == "AKIARZPUZDIKAAAAAAAA")
    }

    @Test(arguments: ["", "AKIA", "AKIAIOSFODNN7EXAMPLE", "AKIARZPUZDIKAAAAAAA", "AKIA7777777777777777", "AKIAR0PUZDIKAAAAAAAA"])
    func otherIDsTellNothing(_ id: String) {
        #expect(AccessKeyID.account(of: id) == nil)
    }

    @Test(arguments: UniqueID.Prefix.allCases) func uniqueIDsHave21Characters(_ prefix: UniqueID.Prefix) {
        let id = UniqueID.make(prefix, random: [UInt8](repeating: 0xA7, count: UniqueID.randomByteCount))
        #expect(id.count == 21)
        #expect(id.hasPrefix(prefix.rawValue))
    }

    @Test("long names stay apart in keys of few bytes") func longNamesStayApart() {
        let long = String(repeating: "ü", count: 300)
        let places = [long, long + "a", long + "b"].map { Place($0) }
        #expect(Set(places).count == 3)
        #expect(places.allSatisfy { $0.text.utf8.count <= Place.byteCountMax })
        #expect(places.allSatisfy { Place($0.text) == $0 })
    }

    @Test("what no page ended with is no marker", arguments: ["", "x", "bogus", "AAAA", "AAAAAAAA", "ABCDEFGHIJKLMNOP", "ÄÖÜ"])
    func madeUpMarkersAreRefused(_ marker: String) {
        #expect(throws: IdentityFailure.validation("Invalid Marker.")) { try PageRequest(marker: marker) }
    }

    @Test func markersFitTheModel() throws {
        var office = Office()
        try office.user(String(repeating: "a", count: 64))
        try office.user("b")
        let tags = (0..<3).map { Tag(key: "\($0)" + String(repeating: "語", count: 127), value: "") }
        try office.iam.tag(.user("b"), tags)
        let page = try office.iam.tags(of: .user("b"), .page(of: 1))
        #expect(try #require(page.marker).count <= 320)
        #expect(try walk(by: 1) { try office.iam.tags(of: .user("b"), $0) }.all == tags)
    }
}
