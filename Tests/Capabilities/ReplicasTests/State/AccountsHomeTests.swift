import ByteCodec
import Operator
import Testing

@testable import Regions
@testable import Replicas

@testable import Secrets

@testable import State
@testable import StateSupport

@Suite("Accounts that follow their home region")
struct AccountsHomeTests {
    let here: RegionFixture

    init() throws {
        here = try RegionFixture("here")
        for name in ["home", "third", "stranger"] { try here.pair(with: try RegionFixture(name)) }
        try here.apply(.accounts(.follow("home")))
    }

    private func session(_ region: String) throws -> UInt64 {
        try here.apply(.beginSession(from: region))
        return try #require(try here.store.replicas.region(region)).session
    }

    @discardableResult
    private func send(
        _ user: UInt8, isFirst: Bool = true, isLast: Bool = true, keys: [PutAccessKey] = [],
        from region: String = "home"
    ) throws
        -> Outcome
    {
        let part = AccountPart(
            isFirst: isFirst, isLast: isLast, rows: [.init(key: [2, user], content: [1])], rootKeys: keys)
        return try here.apply(.accounts(.storePart(part, from: region, session: try session(region))))
    }

    private func rows() throws -> StateStore.IdentityRows {
        try #require(try here.store.identities(of: StoreFixture.account, after: 0))
    }

    private func change(_ key: [UInt8]) throws -> Outcome {
        let basis = AuthorizationRevision(account: StoreFixture.account, revision: try rows().revision)
        return try here.fixture.apply(
            .changeIdentities(ChangeIdentities(basis: basis, rows: [.init(key: key, content: [1])])))
    }

    @Test("a multi-part change becomes visible atomically, and an aborted one never does")
    func parts() throws {
        try send(1, isLast: false)
        try send(2, isLast: false)
        #expect(try rows().keys.isEmpty)
        try send(3, isFirst: false)
        #expect(try rows().keys == [[2, 2], [2, 3]])
    }

    @Test("an unfinished change is dropped at the limit, and the next one is accepted")
    func bound() throws {
        let session = try session("home")
        let size = StateLimits.identityRowsPerChangeMax
        for start in stride(from: 0, through: StateLimits.stagedRowsMax, by: size) {
            let rows = (start..<start + size).map { ChangeIdentities.Row(key: [2] + Array("\($0)".utf8), content: [1]) }
            let part = AccountPart(isFirst: start == 0, isLast: false, rows: rows, rootKeys: [])
            let outcome = try here.apply(.accounts(.storePart(part, from: "home", session: session)))
            #expect(outcome == .deliveries([start < StateLimits.stagedRowsMax ? .done : .incomplete]))
        }
        #expect(try here.store.sharedAccounts.findings().map(\.code) == ["region-account-too-large"])
        try send(1, isFirst: false)
        #expect(try here.store.sharedAccounts.findings().isEmpty)
        #expect(try rows().keys == [[2, 1]])
    }

    /// No release's sample has this row, since IAM's quotas keep an account below the limit.
    @Test("the bytes of an oversized account's row are fixed")
    func oversizedAccountBytes() throws {
        let account = try #require(AccountID("000000000258"))
        let row: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 1, 2]
        let decoded = try OversizedAccount(decoding: row.span.bytes)
        #expect(decoded.value == account && decoded.encoded == row)
        #expect(OversizedAccount.key(of: account).bytes == [59, 7, 0, 0, 0, 0, 0, 0, 1, 2])
    }

    @Test("accounts are read-only except for last-use data, until the pairing ends")
    func readOnly() throws {
        try send(1)
        #expect(try change([2, 2]) == .failed(.region(.homeIs("home"))) && change([8, 1]) == .done)
        try here.apply(.removeRegion(region: "home"))
        #expect(try change([2, 2]) == .done && here.store.sharedAccounts.home() == nil)
    }

    @Test("a local root key keeps its secret and is never reactivated")
    func rootKeys() throws {
        try here.fixture.apply(.putAccessKey(PutAccessKey(id: "A", wrappedSecret: [1], isActive: true)))
        for (sent, expected) in [(true, true), (false, false), (true, false)] {
            try send(1, keys: [PutAccessKey(id: "A", wrappedSecret: [2], isActive: sent)])
            let key = try #require(try here.store.accessKey("A"))
            #expect(key.wrappedSecret == [1] && key.isActive == expected)
        }
    }

    @Test("only the home region writes accounts, and only one of its followers can take over")
    func fencing() throws {
        func announce(_ region: String, _ promotion: UInt32, _ followers: [String]) throws -> String? {
            let home = AccountsHome(region: region, promotionEpoch: promotion, sharedWithRegions: followers)
            try here.apply(.accounts(.announceHome(home, session: try session(region))))
            return try here.store.sharedAccounts.home()?.region
        }
        #expect(try announce("home", 0, ["here", "third"]) == "home" && announce("stranger", 9, ["here"]) == "home")
        #expect(try send(1, from: "third").failure != nil)
        #expect(
            try announce("third", 1, ["here", "home"]) == "third" && announce("home", 0, ["here", "third"]) == "third")
        #expect(try send(1).failure != nil && rows().keys.isEmpty)
    }
}
