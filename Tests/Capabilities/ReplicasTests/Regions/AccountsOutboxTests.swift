import Regions
import ByteCodec
import Testing

@testable import RegionLinks
@testable import Crypto

@testable import Replicas

@testable import State

@Suite("Sending accounts to another region", .timeLimit(.minutes(3)))
struct AccountsOutboxTests {
    /// Writes the numbered groups, or deletes them if `path` is nil.
    private func change(_ numbers: Range<Int>, path: String?, in region: TestRegion) async throws {
        let account = try #require(TestRegion.account)
        let revision = try #require(try region.store.identities(of: account, after: .max)).revision
        let rows = numbers.map { number in
            let content = path.map {
                Array(#"{"createdAt":1,"id":"G\#(number)","name":"g\#(number)","path":"\#($0)"}"#.utf8)
            }
            return ChangeIdentities.Row(key: [3] + "g\(number)".utf8, content: content)
        }
        try await region.propose(
            .changeIdentities(
                ChangeIdentities(basis: AuthorizationRevision(account: account, revision: revision), rows: rows)))
    }

    /// Runs a new delivery session until both regions match.
    ///
    /// - Returns: The number of digest pages requested, and the number of rows sent.
    private func session(from home: TestRegion, to other: TestRegion) async throws -> [Int] {
        let session = try await other.home.beginSession(from: home.name).number
        var outbox = AccountsOutbox(to: other.name, of: home.home)
        var pages = 0
        var rows = 0
        while let request = try await outbox.nextRequest(canStartRound: false) {
            if case .listRowDigests = request { pages += 1 }
            if case .storePart(_, let part) = request { rows += part.rows.count }
            try outbox.handleResponse(
                try await other.home.receive(
                    Delivery(session: session, kind: .accounts, batch: request.encode()), from: home.name))
        }
        let account = try #require(TestRegion.account)
        #expect(try [RowDigest](of: account, in: home.store).digest == [RowDigest](of: account, in: other.store).digest)
        return [pages, rows]
    }

    @Test("only rows whose digests differ are sent")
    func digests() async throws {
        let home = try await TestRegion("us-east-1")
        let other = try await TestRegion("eu-west-1")
        try await home.add(other, try await other.token())
        try await home.admin.shareAccounts(with: other.name)
        try await other.admin.followAccounts(of: home.name)
        for start in [0, 700, 1_400] { try await change(start..<start + 700, path: "/", in: home) }
        #expect(try await session(from: home, to: other) == [1, 2_100])
        #expect(try await session(from: home, to: other) == [0, 0])
        try await change(0..<2, path: "/new/", in: home)
        try await change(999..<1_000, path: nil, in: home)
        #expect(try await session(from: home, to: other) == [2, 3])
        await home.stop()
        await other.stop()
    }

    @Test("no replica waits for the accounts of a former home")
    func formerHomeIsNotBehind() async throws {
        let home = try await TestRegion("us-east-1")
        let other = try await TestRegion("eu-west-1")
        try await home.add(other, try await other.token())
        try await home.admin.shareAccounts(with: other.name)
        try await other.admin.followAccounts(of: home.name)
        var outbox = AccountsOutbox(to: other.name, of: home.home)
        let announcement = try await outbox.nextRequest(canStartRound: false)
        let session = try await other.home.beginSession(from: home.name).number
        try outbox.handleResponse(
            try await other.home.answer(try #require(announcement), from: home.name, session: session))
        #expect(outbox.isBehind)

        let successor = AccountsHome(region: other.name, promotionEpoch: 1, sharedWithRegions: [home.name])
        let reverseSession = try await home.home.beginSession(from: other.name).number
        try await home.home.commit(.announceHome(successor, session: reverseSession))
        _ = try await outbox.nextRequest(canStartRound: true)
        #expect(!outbox.isBehind)
        await home.stop()
        await other.stop()
    }

    @Test("a part has a stable encoding, and truncated input is refused")
    func bytes() throws {
        let secret = SecretBytes(copying: "s".utf8.span.bytes)
        let part = PlaintextAccountPart(
            isFirst: true, isLast: false, rows: [.init(key: [2], content: [7], secrets: [secret])],
            rootKeys: [.init(id: "A", isActive: true, secret: secret)])
        let bytes = AccountsRequest.storePart(try #require(TestRegion.account), part).encode().withUnsafeBytes {
            [UInt8]($0)
        }
        let rest: [UInt8] = [1, 0, 1, 1, 2, 1, 1, 7, 1, 1, 115, 1, 1, 65, 1, 1, 115]
        let expected = [4, 12] + Array("123456789012".utf8) + rest
        #expect(bytes == expected)
        for count in 0..<bytes.count {
            let cut = Array(bytes.prefix(count))
            #expect(throws: DecodingFailure.self) { try AccountsRequest(decoding: cut.span.bytes) }
        }
    }
}
