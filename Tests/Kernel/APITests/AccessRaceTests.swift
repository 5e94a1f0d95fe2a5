import Dispatch
import Identities
import Keyring
import MemoryLog
import NIOCore
import Synchronization
import Testing

@testable import API

@testable import APISupport
@testable import Access
@testable import Crypto

@testable import HTTPServer
@testable import HTTPSupport
@testable import Secrets

@testable import SecretsManager
@testable import State

@Suite("Rights that are taken away while calls go on", .timeLimit(.minutes(5)))
struct AccessRaceTests {
    private static let caller = "arn:aws:iam::123456789012:user/u"
    private static let account = AccountID(TestService.account) ?? .nobody

    /// Ways to end the right of the user `u` to the secret `s`.
    static let ends: [@Sendable (TestService) async throws -> Void] = [
        { service in try await service.changeIdentities { try $0.deleteInlinePolicy("p", on: .user("u")) } },
        { service in try await service.attach(Document.of(Document.statement("Deny", ["*"], principal: #"{"AWS":"\#(caller)"}"#)), to: "s") },
        { service in try await service.ok("TagResource", ["SecretId": "s", "Tags": [["Key": "closed", "Value": "yes"]]]) },
    ]

    private static let policy = Document.of(
        Document.statement(), Document.statement("Deny", ["*"], if: #"{"Null":{"aws:ResourceTag/closed":"false"}}"#))

    @Test(arguments: ends.indices)
    func `a write that is on its way is not done any more`(_ end: Int) async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let isHeld = Atomic<Bool>(false)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, goOn in
                if case .putSecretValue? = mutation.command.value as? SecretCommand, !isHeld.exchange(true, ordering: .relaxed) {
                    gate.yield(goOn)
                } else {
                    goOn()
                }
                return nil
            }
        }
        try await service.create("s")
        let user = try await service.makeUser("u", policy: Self.policy)
        let put = service.begin(
            "PutSecretValue", json: jsonText(["SecretId": "s", "SecretString": "late", "ClientRequestToken": newToken()]), as: user)
        var waiting = held.makeAsyncIterator()
        let goOn = try #require(await waiting.next())
        try await Self.ends[end](service)
        goOn()
        #expect(try await put.get().refusal.type == "AccessDeniedException")
        #expect(try await service.stages("s").count == 1)
    }

    @Test(arguments: [false, true])
    func `a write of the root is done only if its key still counts`(_ isActive: Bool) async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let isHeld = Atomic<Bool>(false)
        let service = try TestService { log in
            InterposedLog(log) { _, _, goOn in
                if isHeld.exchange(true, ordering: .relaxed) { goOn() } else { gate.yield(goOn) }
                return nil
            }
        }
        let key = try #require(try service.store.accessKey(TestService.accessKeyID))
        async let answer = service.call("CreateSecret", json: jsonText(["Name": "s", "ClientRequestToken": newToken()]))
        var waiting = held.makeAsyncIterator()
        let goOn = try #require(await waiting.next())
        let change = PutAccessKey(id: TestService.accessKeyID, wrappedSecret: key.wrappedSecret, isActive: isActive)
        _ = try await service.services.handle.submit(mutation(.putAccessKey(change), in: service))
        goOn()
        let body = try await answer.body
        #expect(body.contains(isActive ? ":secret:s-" : "UnrecognizedClientException"))
    }

    @Test func `tags and policies of other secrets hold no write up`() async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let putCount = Atomic<Int>(0)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, goOn in
                guard case .putSecretValue? = mutation.command.value as? SecretCommand else {
                    goOn()
                    return nil
                }
                putCount.add(1, ordering: .relaxed)
                gate.yield(goOn)
                return nil
            }
        }
        for name in ["s", "other"] { try await service.create(name) }
        let user = try await service.makeUser("u", policy: Self.policy)
        let put = service.begin(
            "PutSecretValue", json: jsonText(["SecretId": "s", "SecretString": "new", "ClientRequestToken": newToken()]), as: user)
        var waiting = held.makeAsyncIterator()
        let goOn = try #require(await waiting.next())
        try await service.ok("TagResource", ["SecretId": "other", "Tags": [["Key": "closed", "Value": "yes"]]])
        try await service.attach(Document.of(Document.statement("Deny", ["*"], principal: #"{"AWS":"\#(Self.caller)"}"#)), to: "other")
        goOn()
        #expect(try await put.get().status == 200)
        #expect(putCount.load(ordering: .relaxed) == 1)
    }

    /// The change is applied, and nobody can read it yet.
    @Test func `an answer is not given by a policy that has changed`() async throws {
        let service = try TestService()
        try await service.create("s")
        let user = try await service.makeUser("u")
        try await service.attach(Document.of(Document.statement(principal: #"{"AWS":"\#(Self.caller)"}"#)), to: "s")
        let question = #"{"SecretId":"s"}"#
        for _ in 0..<3 {
            #expect(try await service.call("GetSecretValue", json: question, as: user).status == 200)
            try await service.storeAccessDays()
        }
        let key = SecretKey(account: Self.account, name: try #require(SecretName("s")))
        let secret = try #require(try service.store.reference(at: SecretAddress(key: key)))
        let middle = DispatchSemaphore(value: 0)
        await withCheckedContinuation { stopped in
            service.log.propose(mutation(.deleteResourcePolicy(secret), in: service)) { _ in
                stopped.resume()
                middle.wait()
            }
        }
        let read = service.begin("GetSecretValue", json: question, as: user)
        try await service.eventLoop.submit {}.get()
        middle.signal()
        #expect(try await read.get().refusal.type == "AccessDeniedException")
    }

    /// The right ends, then the value changes, and both become visible at once, in the middle of the read.
    @Test func `a read that is under way does not see what came after`() async throws {
        let service = try TestService()
        try await service.create("s", "old")
        let user = try await service.makeUser("u", policy: Document.everything)
        _ = try await service.call("GetSecretValue", ["SecretId": "s"], as: user)
        let (end, _) = try service.identityChange { try $0.deleteInlinePolicy("p", on: .user("u")) }
        let (first, second) = (try put("older", in: service), try put("new", in: service))
        let (entry, middle) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        // So that the three changes are applied in one go, with a stop behind the first: it is applied then, and nobody can read it yet.
        await withCheckedContinuation { entered in
            service.log.propose(mutation(.createAccount, in: service)) { _ in
                entered.resume()
                entry.wait()
            }
        }
        await withCheckedContinuation { stopped in
            service.log.propose(first) { _ in
                stopped.resume()
                middle.wait()
            }
            service.log.propose(end) { _ in }
            service.log.propose(second) { _ in }
            entry.signal()
        }
        let read = service.begin("GetSecretValue", json: #"{"SecretId":"s"}"#, as: user)
        try await service.eventLoop.submit {}.get()
        middle.signal()
        #expect(
            try await read.get().refusal
                == .denied(
                    Self.caller, "secretsmanager:GetSecretValue", on: "s",
                    "because no identity-based policy allows the secretsmanager:GetSecretValue action"))
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "new")
    }

    /// The right ends and the value changes between the look at the caller's rights and the snapshot.
    @Test func `a read whose snapshot is newer than its rights is repeated`() async throws {
        let service = try TestService()
        try await service.create("s", "old")
        let user = try await service.makeUser("u", policy: Document.everything)
        let changes = [try service.identityChange { try $0.deleteInlinePolicy("p", on: .user("u")) }.0, try put("new", in: service)]
        let keys = AccessKeyDirectory(service.services, logger: service.services.state.logger)
        let principal = try #require(keys.find(user.accessKeyID)?.principal)
        let (log, eventLoop, services, now) = (service.log, service.eventLoop, service.services, service.now)
        let verifier = RequestVerifier(region: services.scope.region, service: "secretsmanager") { _, _ in nil }
        let endpoint = Endpoint(.secretsManager, GetSecretValue.self, verifier, RequestCounts())
        let runs = Atomic(0)
        let discarded = Atomic(0)
        let outcome = try await eventLoop.submit {
            var call = withRequest(method: "POST", path: "/", headers: [("host", TestService.host)], body: "{}", client: ClientPresence()) {
                Call($0, from: principal, to: endpoint, at: now, on: eventLoop, services)
            }
            call.state.isCurrent = true
            return Reply<OpenValue>.result { () throws(APIError) in
                try services.authorizer.read(call.key(ofSecret: "s"), call, discarding: { _ in discarded.add(1, ordering: .relaxed) }) {
                    call, rights throws(APIError) in
                    for change in runs.add(1, ordering: .relaxed).newValue == 1 ? changes : [] {
                        let done = DispatchSemaphore(value: 0)
                        log.propose(change) { _ in log.applier.whenEverythingIsVisible { done.signal() } }
                        done.wait()
                    }
                    return try call.value(ofSecret: "s", VersionSelector(), rights)
                }
            }
        }.flatMap { reply in
            switch reply {
            case .now(let result): eventLoop.makeSucceededFuture(result)
            case .later(let future): future
            }
        }.get()
        #expect(throws: APIError.self) { try outcome.get() }
        #expect([runs.load(ordering: .relaxed), discarded.load(ordering: .relaxed)] == [2, 1])
    }

    private func mutation(_ command: Command, in service: TestService) -> Mutation {
        Mutation(account: Self.account, at: service.now, keyTerm: service.store.keyring.currentTerm, command: command)
    }

    /// A new value of `s`, as PutSecretValue proposes it.
    private func put(_ value: String, in service: TestService) throws -> Mutation {
        let key = SecretKey(account: Self.account, name: try #require(SecretName("s")))
        let secret = try #require(try service.store.reference(at: SecretAddress(key: key)))
        let secrets = service.services.state.account(Self.account, at: service.now, on: service.eventLoop)
        let version = secrets.newVersion(VersionID(newToken()), (.string, SecretBytes(copying: value.utf8.span.bytes)), of: secret)
        return mutation(.putSecretValue(.init(secret: secret, version: version, stages: nil)), in: service)
    }

    @Test func `a right that is given counts at once, also for a secret that was just read`() async throws {
        let service = try TestService()
        try await service.create("s")
        let question = #"{"SecretId":"s"}"#
        let (user, reader) = (try await service.makeUser("u"), try await service.makeUser("r", policy: Document.everything))
        try await service.ok("GetSecretValue", ["SecretId": "s"])
        for _ in 0..<2 { #expect(try await service.call("GetSecretValue", json: question, as: reader).status == 200) }
        for _ in 0..<3 {
            #expect(try await service.call("GetSecretValue", json: question, as: user).refusal.type == "AccessDeniedException")
            try await service.attach(Document.of(Document.statement(principal: #"{"AWS":"\#(Self.caller)"}"#)), to: "s")
            #expect(try await service.call("GetSecretValue", json: question, as: user).string("SecretString") == "value")
            try await service.ok("DeleteResourcePolicy", ["SecretId": "s"])
        }
    }

    @Test func `a right that depends on the time ends in time, also for a secret that was just read`() async throws {
        let service = try TestService()
        try await service.create("s")
        let question = #"{"SecretId":"s"}"#
        let policy = Document.of(Document.statement(if: #"{"DateLessThan":{"aws:CurrentTime":"2026-01-02T03:05:00Z"}}"#))
        let user = try await service.makeUser("u", policy: policy)
        try await service.ok("GetSecretValue", ["SecretId": "s"])
        for _ in 0..<3 { #expect(try await service.call("GetSecretValue", json: question, as: user).status == 200) }
        service.advance(milliseconds: 60_000)
        #expect(try await service.call("GetSecretValue", json: question, as: user).refusal.type == "AccessDeniedException")
    }

    @Test func `a secret that takes the name of another is decided about anew`() async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let isHeld = Atomic<Bool>(false)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, goOn in
                if case .putSecretValue? = mutation.command.value as? SecretCommand, !isHeld.exchange(true, ordering: .relaxed) {
                    gate.yield(goOn)
                } else {
                    goOn()
                }
                return nil
            }
        }
        try await service.create("s")
        let user = try await service.makeUser("u", policy: Self.policy)
        let put = service.begin(
            "PutSecretValue", json: jsonText(["SecretId": "s", "SecretString": "late", "ClientRequestToken": newToken()]), as: user)
        var waiting = held.makeAsyncIterator()
        let goOn = try #require(await waiting.next())
        try await service.ok("DeleteSecret", ["SecretId": "s", "ForceDeleteWithoutRecovery": true])
        try await service.create("s", "value", ["Tags": [["Key": "closed", "Value": "yes"]]])
        goOn()
        #expect(try await put.get().refusal.type == "AccessDeniedException")
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "value")
    }
}
