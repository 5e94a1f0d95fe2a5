internal import NIOCore
import Testing

@testable import SignIn

@Suite("The browser sign-in flow")
struct FlowTests {
    private let start = ContinuousClock.now

    private func takenCount(
        _ limiter: inout CodeRedemptionLimiter, by payer: CodeRedemptionLimiter.Requester, of count: Int,
        after seconds: Int = 0
    ) -> Int {
        (0..<count).compactMap { _ in limiter.take(for: payer, at: start + .seconds(seconds)) }.count
    }

    @Test("an address may redeem ten codes, then one per second; successful codes are free")
    func address() throws {
        var limiter = CodeRedemptionLimiter()
        for _ in 0..<1_000 {
            let receipt = limiter.take(for: .network([1]), at: start)
            limiter.refund(try #require(receipt))
        }
        #expect(takenCount(&limiter, by: .network([1]), of: 100) == 10)
        #expect(takenCount(&limiter, by: .network([1]), of: 100, after: 3) == 3)
    }

    @Test("a hundred unknown addresses share a limit, leaving room for new and returning users")
    func unknownAddresses() {
        var limiter = CodeRedemptionLimiter()
        var total = 0
        for second in 0..<60 {
            for address in UInt8(0)..<100 {
                total += takenCount(&limiter, by: .network([address]), of: 5, after: second)
            }
            #expect(takenCount(&limiter, by: .person([UInt8(second)]), of: 1, after: second) == 1)
            if second > 15 {
                #expect(takenCount(&limiter, by: .network([200, UInt8(second)]), of: 1, after: second) == 1)
            }
            limiter.removeExpiredUsage(at: start + .seconds(second))
        }
        #expect(total <= 40 + 100 + 4 * 60)
    }

    @Test("IPv6 addresses are grouped by network, and IPv4 addresses are not")
    func networks() throws {
        func network(_ text: String) throws -> [UInt8] {
            FlowRequest.network(of: try SocketAddress(ipAddress: text, port: 1))
        }
        #expect(try network("2001:db8:1:2::3") == network("2001:db8:1:4::5"))
        #expect(try network("2001:db8:1::") != network("2001:db8:2::"))
        #expect(try network("::ffff:192.0.2.7") == [192, 0, 2, 7])
        #expect(try network("192.0.2.7") == [192, 0, 2, 7])
    }

    @Test("interpolated text is escaped, even before a combining mark")
    func markup() {
        let text = "\"'><\u{338}&"
        let markup: Markup = "<a href=\"\(text)\">"
        #expect(markup.html == "<a href=\"&#34;&#39;&#62;&#60;\u{338}&#38;\">")
    }

    @Test("a form is decoded once, and duplicate names are refused")
    func forms() throws {
        let form = try FormFields("a=b+c%2B%2541&empty=&d=e=f")
        #expect(form["a"] == "b c+%41" && form["empty"] == nil && form["d"] == "e=f")
        #expect(throws: FlowRefusal.self) { try FormFields("a=1&%61=2") }
    }

    @Test("a short coordinate is padded with leading zeros")
    func coordinates() {
        #expect(DPoPProof.coordinate("AQ") == [UInt8](repeating: 0, count: 31) + [1])
        #expect(DPoPProof.coordinate(String(repeating: "A", count: 44)) == nil)
    }
}
