import ByteCodec
import Identities
import State
import Testing

@testable import AccessRequests
@testable import Exposure
@testable import StateSupport

struct LoginHoldersTests {
    private let fixture: StoreFixture
    private let now = Timestamp(millisecondsSince1970: 1_000_000_000)

    init() throws {
        fixture = try StoreFixture(
            schema: Schema([AccessRequestsCapability.stateDescription, ExposureCapability.stateDescription]))
    }

    private func apply(_ command: some StateCommand) throws {
        #expect(try fixture.apply(Command(command), at: now) == .done)
    }

    @Test func commandKeepsItsEncoding() throws {
        let command = PutLoginHolders(holders: LoginHolders(of: "a", ["y", "x"]))
        var bytes: [UInt8] = []
        command.write(to: &bytes)
        #expect(bytes == [58, 1, 1, 0x61, 2, 1, 0x78, 1, 0x79])
        let body = Array(bytes.dropFirst())
        let decoded = try ByteReader.decode(body.span.bytes) { reader throws(DecodingFailure) in
            try PutLoginHolders(tag: 58, from: &reader)
        }
        #expect(decoded == command)
    }

    @Test func rowWithoutNamesIsRemoved() throws {
        try apply(PutLoginHolders(holders: LoginHolders(of: "a", ["x"])))
        #expect(try fixture.store.rows(LoginHolders.all).map(\.names) == [["x"]])
        try apply(PutLoginHolders(holders: LoginHolders(of: "a", [])))
        #expect(try fixture.store.rows(LoginHolders.all).isEmpty)
    }

    @Test("a request for a personal login waits for its rotation, beside the holders in the same table")
    func requestBesideHolders() throws {
        let account = StoreFixture.account
        let request = AccessRequestRecord(
            id: AccessRequestRecord.idPrefix(of: "ann") + "00000000", account: account, grantID: "g",
            requester: .init(issuer: "i", subject: "ann", email: nil, name: "ann"), right: .read, pattern: "p",
            reason: "r", durationSeconds: 60, approvers: "t", rotatesAfter: false, createdAt: now, grantExpiresAt: nil,
            coversPersonalLogin: true)
        let approver = AccessRequestRecord.Person(issuer: "i", subject: "bob", email: nil, name: "bob")
        try apply(PutLoginHolders(holders: LoginHolders(of: "a", ["x"])))
        try apply(AccessRequestCommand.create(request))
        try apply(AccessRequestCommand.answer(request.id, isApproved: true, by: approver, team: "t"))
        try apply(AccessRequestCommand.end([request.id], by: "bob"))
        let requests = fixture.store.accessRequests
        #expect(try requests.awaitingRotation().map(\.id) == [request.id])
        #expect(try requests.newest(in: account, includingEnded: true, before: nil, limit: 9) { _ in true }.count == 1)
    }
}
