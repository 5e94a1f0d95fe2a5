import ByteCodec
import Testing

@testable import AccessRequests
@testable import Identities
@testable import State
@testable import StateSupport

@Suite("Access requests in the state")
struct AccessRequestStateTests {
    private typealias Person = AccessRequestRecord.Person

    private let fixture: StoreFixture
    private let ann = Person(issuer: "i", subject: "ann", email: "ann@example.org", name: "ann")
    private let bob = Person(issuer: "i", subject: "bob", email: nil, name: "bob")

    init() throws { fixture = try StoreFixture(schema: Schema([AccessRequestsCapability.stateDescription])) }

    private func request(_ number: Int = 0, by person: Person? = nil, grantEnd: Int64? = nil, at seconds: Int64 = 0)
        -> AccessRequestRecord
    {
        let person = person ?? ann
        return AccessRequestRecord(
            id: AccessRequestRecord.idPrefix(of: person.subject) + "\(10_000_000 + number)",
            account: StoreFixture.account, grantID: "g", requester: person, right: .read, pattern: "p", reason: "r",
            durationSeconds: 60, approvers: "t", rotatesAfter: true, createdAt: time(seconds),
            grantExpiresAt: grantEnd.map(time))
    }

    private func time(_ seconds: Int64) -> Timestamp { Timestamp(millisecondsSince1970: (1_000_000 + seconds) * 1_000) }

    @discardableResult
    private func apply(_ command: AccessRequestCommand, at seconds: Int64 = 0) throws -> Outcome {
        try fixture.apply(Command(command), at: time(seconds))
    }

    private func stored(_ id: String) throws -> AccessRequestRecord? {
        try fixture.store.accessRequests.record(id, in: StoreFixture.account)
    }

    private func refused(_ failure: AccessRequestFailure) -> Outcome { .failed(.refusal(failure)) }

    @Test("apply refuses the requester, their address, another team and another issuer")
    func approvers() throws {
        let id = request().id
        try apply(.create(request()))
        let cases: [(Person, String, AccessRequestFailure)] = [
            (Person(issuer: "i", subject: "ann", email: nil, name: "x"), "t", .ownRequest),
            (Person(issuer: "i", subject: "x", email: ann.email, name: "x"), "t", .ownRequest),
            (Person(issuer: "j", subject: "x", email: nil, name: "x"), "t", .notApprover), (bob, "T", .notApprover),
        ]
        for (person, team, failure) in cases {
            #expect(try apply(.answer(id, isApproved: true, by: person, team: team)) == refused(failure))
        }
        #expect(try apply(.answer(id, isApproved: true, by: bob, team: "t"), at: 86_400) == refused(.notPending))
        #expect(try apply(.answer(id, isApproved: true, by: bob, team: "t")) == .done)
        #expect(try apply(.answer(id, isApproved: true, by: bob, team: "t"), at: 30) == refused(.notPending))
    }

    @Test("time counts from the approval, and ends with the grant")
    func expiry() throws {
        let requests = [request(0), request(1, grantEnd: 120), request(2)]
        let ids = requests.map(\.id)
        for request in requests { try apply(.create(request)) }
        for id in ids.prefix(2) { try apply(.answer(id, isApproved: true, by: bob, team: "t"), at: 100) }
        try apply(.expire(ids), at: 159)
        #expect(try ids.map { try stored($0)?.state } == [.approved, .expired, .pending])
        try apply(.expire(ids), at: 86_400)
        #expect(try ids.map { try stored($0)?.state } == [.expired, .expired, .lapsed])
        #expect(try ids.map { try stored($0)?.endedAt } == [time(160), time(120), time(86_400)])
    }

    @Test("an ended approval is kept until its rotation is recorded")
    func rotation() throws {
        let id = request().id
        try apply(.create(request()))
        try apply(.answer(id, isApproved: true, by: bob, team: "t"))
        try apply(.end([id], by: "bob"), at: 1)
        try apply(.remove([id]), at: 900_000)
        #expect(try fixture.store.accessRequests.awaitingRotation().map(\.id) == [id])
        try apply(.recordRotation(id, succeeded: false, note: "n"))
        #expect(try fixture.store.accessRequests.awaitingRotation().isEmpty)
        try apply(.remove([id]), at: 600_000)
        #expect(try fixture.store.accessRequests.removable(at: time(900_000)).map(\.rotation) == [.failed])
        try apply(.remove([id]), at: 900_000)
        #expect(try stored(id) == nil)
    }

    @Test("a withdrawal ends only a pending request, and like a denial keeps cached permissions")
    func withdrawal() throws {
        let (pending, approved) = (request(0).id, request(1).id)
        for number in 0...1 { try apply(.create(request(number))) }
        try apply(.answer(approved, isApproved: true, by: bob, team: "t"))
        #expect(try apply(.withdraw(pending, by: "ann")) == .done)
        #expect(try apply(.withdraw(approved, by: "ann")) == .failed(.accessChanged))
        #expect(try [pending, approved].map { try stored($0)?.state } == [.ended, .approved])
        let commands: [AccessRequestCommand] = [
            .withdraw(pending, by: "ann"), .answer(pending, isApproved: false, by: bob, team: "t"),
            .answer(pending, isApproved: true, by: bob, team: "t"), .end([approved], by: "ann"),
        ]
        let keepsPermissions = commands.map { $0.effects(in: fixture.store.schema).permissions == .unchanged }
        #expect(keepsPermissions == [true, true, false, false])
    }

    @Test("withdrawn requests do not evict an earlier approval")
    func eviction() throws {
        let id = request().id
        try apply(.create(request()))
        try apply(.answer(id, isApproved: true, by: bob, team: "t"))
        try apply(.end([id], by: "ann"))
        try apply(.recordRotation(id, succeeded: true, note: ""))
        for number in 1...102 {
            try apply(.create(request(number)))
            try apply(.withdraw(request(number).id, by: "ann"))
        }
        #expect(try (0...2).map { try stored(request($0).id) != nil } == [true, false, true])
    }

    @Test("an account's open requests and a person's ended ones are limited")
    func limits() throws {
        for number in 0..<102 {
            try apply(.create(request(number)))
            try apply(.end([request(number).id], by: "ann"))
        }
        #expect(try stored(request(0).id) == nil && stored(request(1).id) != nil)
        try fixture.applyAll { apply in
            for number in 0..<Transition.openRequestsPerAccountMax {
                let person = Person(issuer: "i", subject: "\(number)", email: nil, name: "n")
                try apply(Command(AccessRequestCommand.create(request(by: person))), StoreFixture.account, time(0))
            }
        }
        #expect(try apply(.create(request(200))) == refused(.tooManyOfAccount))
    }

    @Test("pages list each request once, newest first, and read few rows beyond their own")
    func pages() throws {
        let requests = (0..<18).map { request($0, at: Int64($0 / 3)) }
        for request in requests { try apply(.create(request)) }
        var listed: [String] = []
        var cursor: RequestPosition?
        repeat {
            var readCount = 0
            let page = try fixture.store.accessRequests.newest(
                in: StoreFixture.account, includingEnded: true, before: cursor, limit: 2
            ) { _ in
                readCount += 1
                return true
            }
            #expect(readCount <= 6)
            listed += page.map(\.id)
            cursor = page.last.flatMap { RequestPosition(token: RequestPosition($0).token) }
            // Ending a request changes its key, but not its position.
            try apply(.end([requests[max(0, 16 - listed.count)].id], by: "ann"))
        } while cursor != nil
        #expect(listed == requests.reversed().map(\.id))
        let open = try fixture.store.accessRequests.newest(
            in: StoreFixture.account, includingEnded: false, before: nil, limit: 20
        ) { _ in true }
        #expect(open == (try fixture.store.accessRequests.open().reversed()))
    }

    @Test("the bytes of a request with lists are fixed")
    func formatWithLists() throws {
        var record = request()
        var basic: [UInt8] = []
        record.write(to: &basic)
        record.approverList = [.person(subject: "a"), .team("b")]
        record.unverifiedAddresses = ["c"]
        var bytes: [UInt8] = []
        record.write(to: &bytes)
        let lists: [UInt8] = [2, 1, 1, 97, 0, 1, 98, 1, 1, 99]
        let expected = [2] + Array(basic.dropFirst()) + lists
        #expect(bytes == expected)
        let decoded = try ByteReader.decode(bytes.span.bytes, AccessRequestRecord.init(from:))
        #expect(decoded == record)
    }

    @Test("the bytes of the commands are fixed")
    func format() throws {
        var record: [UInt8] = [1, 16] + Array(request().id.utf8)
        record.write(StoreFixture.account)
        record += [1, 103, 1, 105, 3, 97, 110, 110, 1, 15] + Array("ann@example.org".utf8) + [3, 97, 110, 110]
        record += [4, 114, 101, 97, 100, 1, 112, 1, 114, 1, 116, 0, 0, 0, 60, 1]
        record += [0, 0, 0, 0, 0x3B, 0x9A, 0xCA, 0, 1, 0, 0, 0, 0, 0, 0, 0]
        let cases: [(AccessRequestCommand, [UInt8])] = [
            (.create(request()), [1] + record),
            (
                .answer("a", isApproved: true, by: bob, team: "t"),
                [2, 1, 97, 1, 1, 105, 3, 98, 111, 98, 0, 3, 98, 111, 98, 1, 116]
            ),
            (.end(["a"], by: "b"), [3, 1, 1, 97, 1, 98]), (.expire(["a"]), [4, 1, 1, 97]),
            (.remove(["a"]), [5, 1, 1, 97]), (.recordRotation("a", succeeded: true, note: "b"), [6, 1, 97, 1, 1, 98]),
            (.withdraw("a", by: "b"), [7, 1, 97, 1, 98]),
        ]
        for (command, expected) in cases {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            #expect(bytes == [43] + expected)
            let decoded = try ByteReader.decode(expected.span.bytes) { reader throws(DecodingFailure) in
                try AccessRequestCommand(tag: 43, from: &reader)
            }
            #expect(decoded == command)
        }
    }
}
