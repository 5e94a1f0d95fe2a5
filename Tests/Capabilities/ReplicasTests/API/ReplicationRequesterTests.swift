import Access
import Testing

@testable import Replicas

@testable import State

@Suite("The stored requester of a forced replica")
struct ReplicationRequesterTests {
    private static let scope = ARNScope(region: "r")

    private func requester(_ kind: Principal.Kind) -> ReplicationRequester {
        ReplicationRequester(
            principal: Principal(kind, in: "1", accessKeyID: "K"), now: Timestamp(millisecondsSince1970: 5),
            region: "r", sourceAddress: "a",
            userAgent: nil, referer: nil)
    }

    @Test("the encoding is stable")
    func bytes() {
        let parts: [[UInt8]] = [
            [1, 11, 1, 49, 1, 75, 2, 1, 105, 1, 110, 1, 47], [0, 0, 0, 0, 0, 0, 0, 5], [1, 1, 97, 0, 0],
        ]
        #expect(requester(.user(Principal.User(id: "i", name: "n"))).encode() == Array(parts.joined()))
    }

    @Test("a session round-trips with all its restrictions, and truncated input is refused")
    func session() {
        var session = Session(.role(id: "i", name: "n"), name: "s", issuedAt: 1, expiresAt: 2)
        session.policy = "{}"
        session.tags = [SessionTag(key: "k", value: "v")]
        session.longTermKey = Session.LongTermKey(id: "L", account: "2")
        let stored = requester(.session(session))
        let bytes = stored.encode()
        #expect(ReplicationRequester.decode(bytes, in: Self.scope)?.principal == stored.principal)
        for count in 0..<bytes.count {
            #expect(ReplicationRequester.decode(Array(bytes.prefix(count)), in: Self.scope)?.principal == nil)
        }
    }
}
