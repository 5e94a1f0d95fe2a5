import Testing

@testable import Access

/// Tests sessions of functions, which name the runner's claim and end when that claim ends.
struct RunnerClaimTests {
    @Test(arguments: [ExampleSessions.full, ExampleSessions.withAccessKey])
    func `a claim is encoded after all existing token fields`(_ plain: Session) throws {
        var session = plain
        session.runnerClaim = .init(
            account: "123456789012", number: 0x0102_0304_0506_0708, nonce: 0x1112_1314_1516_1718)
        var before = [UInt8]()
        var bytes = [UInt8]()
        plain.encode(to: &before)
        session.encode(to: &bytes)
        let numbers: [UInt8] = [1, 2, 3, 4, 5, 6, 7, 8, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16, 0x17, 0x18]
        let claim: [UInt8] = [12] + Array("123456789012".utf8) + numbers
        #expect(bytes == before + claim)

        let tokens = ExampleSessions.tokens()
        let credentials = try tokens.issue(session, in: Example.account, accessKeyID: ExampleSessions.accessKeyID)
        #expect(tokens.open(credentials.sessionToken, of: credentials.accessKeyID)?.principal.session == session)
    }
}
