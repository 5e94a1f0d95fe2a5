import Testing

@testable import Identities

struct NameTests {
    @Test(
        "an access key ID encodes its account",
        arguments: ["000000000000", "000000000001", "123456789012", "999999999999"])
    func accessKeyIDsEncodeTheAccount(_ account: String) {
        for random: UInt8 in [0x00, 0x5A, 0xFF] {
            for prefix in [AccessKeyID.Prefix.longTerm, .temporary] {
                let id = AccessKeyID.make(
                    prefix: prefix, account: account,
                    random: [UInt8](repeating: random, count: AccessKeyID.randomByteCount))
                #expect(id.count == 20)
                #expect(id.hasPrefix(prefix.rawValue))
                #expect(AccessKeyID.account(of: id) == account)
            }
        }
    }

    /// The layout matches AWS's, so tools that extract the account from a key ID also work on these IDs.
    @Test func accessKeyIDsUseTheAWSLayout() {
        #expect(
            AccessKeyID.make(prefix: .longTerm, account: "123456789012", random: [0, 0, 0, 0, 0])
                == "AKIARZPUZDIKAAAAAAAA")
    }

    @Test(arguments: [
        "", "AKIA", "AKIAIOSFODNN7EXAMPLE", "AKIARZPUZDIKAAAAAAA", "AKIA7777777777777777", "AKIAR0PUZDIKAAAAAAAA",
    ])
    func otherIDsYieldNoAccount(_ id: String) {
        #expect(AccessKeyID.account(of: id) == nil)
    }

    @Test(arguments: UniqueID.Prefix.allCases) func uniqueIDsHave21Characters(_ prefix: UniqueID.Prefix) {
        let id = UniqueID.make(prefix, random: [UInt8](repeating: 0xA7, count: UniqueID.randomByteCount))
        #expect(id.count == 21)
        #expect(id.hasPrefix(prefix.rawValue))
    }

    @Test("long names get distinct sort keys of bounded size") func longNamesStayDistinct() {
        let long = String(repeating: "ü", count: 300)
        let sortKeys = [long, long + "a", long + "b"].map { SortKey($0) }
        #expect(Set(sortKeys).count == 3)
        #expect(sortKeys.allSatisfy { $0.text.utf8.count <= SortKey.byteCountMax })
        #expect(sortKeys.allSatisfy { SortKey($0.text) == $0 })
    }

    @Test(
        "a marker that no page returned is refused",
        arguments: ["", "x", "bogus", "AAAA", "AAAAAAAA", "ABCDEFGHIJKLMNOP", "ÄÖÜ"])
    func madeUpMarkersAreRefused(_ marker: String) {
        #expect(throws: IdentityFailure.validation("Invalid Marker.")) { try PageRequest(marker: marker) }
    }

    @Test func markersFitTheAPILengthLimit() throws {
        var fixture = AccountFixture()
        try fixture.user(String(repeating: "a", count: 64))
        try fixture.user("b")
        let tags = (0..<3).map { IAMTag(key: "\($0)" + String(repeating: "語", count: 127), value: "") }
        try fixture.iam.tag(.user("b"), tags)
        let page = try fixture.iam.tags(of: .user("b"), .page(of: 1))
        #expect(try #require(page.nextMarker).count <= 320)
        #expect(try paginate(by: 1) { try fixture.iam.tags(of: .user("b"), $0) }.all == tags)
    }
}
