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
@testable import SecretsManagerSupport
@testable import State

@Suite("Permissions revoked during a call", .timeLimit(.minutes(5)))
struct AccessRaceTests {
    private static let caller = "arn:aws:iam::123456789012:user/u"
    private static let account = AccountID(TestService.account) ?? .nobody

    /// Ways to revoke the access of user `u` to secret `s`.
    static let revocations: [@Sendable (TestService) async throws -> Void] = [
        { service in try await service.changeIdentities { try $0.deleteInlinePolicy("p", on: .user("u")) } },
        { service in
            try await service.attach(
                Document.of(Document.statement("Deny", ["*"], principal: #"{"AWS":"\#(caller)"}"#)), to: "s")
        },
        { service in
            try await service.ok("TagResource", ["SecretId": "s", "Tags": [["Key": "closed", "Value": "yes"]]])
        },
    ]

    private static let policy = Document.of(
        Document.statement(), Document.statement("Deny", ["*"], if: #"{"Null":{"aws:ResourceTag/closed":"false"}}"#))

    @Test(arguments: revocations.indices)
    func `an in-flight write is refused after a revocation`(_ row: Int) async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let isHeld = Atomic<Bool>(false)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, proceed in
                if case .putSecretValue? = mutation.command.value as? SecretCommand,
                    !isHeld.exchange(true, ordering: .relaxed)
                {
                    gate.yield(proceed)
                } else {
                    proceed()
                }
                return nil
            }
        }
        try await service.create("s")
        let user = try await service.makeUser("u", policy: Self.policy)
        let put = service.begin(
            "PutSecretValue",
            json: jsonText(["SecretId": "s", "SecretString": "late", "ClientRequestToken": newToken()]), as: user)
        var waiting = held.makeAsyncIterator()
        let proceed = try #require(await waiting.next())
        try await Self.revocations[row](service)
        proceed()
        #expect(try await put.get().refusal.type == "AccessDeniedException")
        #expect(try await service.stages("s").count == 1)
    }

    @Test(arguments: [false, true])
    func `a root write succeeds only if its key is still active`(_ isActive: Bool) async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let isHeld = Atomic<Bool>(false)
        let service = try TestService { log in
            InterposedLog(log) { _, _, proceed in
                if isHeld.exchange(true, ordering: .relaxed) { proceed() } else { gate.yield(proceed) }
                return nil
            }
        }
        let key = try #require(try service.store.accessKey(TestService.accessKeyID))
        async let answer = service.call(
            "CreateSecret", json: jsonText(["Name": "s", "ClientRequestToken": newToken()]))
        var waiting = held.makeAsyncIterator()
        let proceed = try #require(await waiting.next())
        let change = PutAccessKey(id: TestService.accessKeyID, wrappedSecret: key.wrappedSecret, isActive: isActive)
        _ = try await service.services.stateHandle.submit(mutation(.putAccessKey(change), in: service))
        proceed()
        let body = try await answer.body
        #expect(body.contains(isActive ? ":secret:s-" : "UnrecognizedClientException"))
    }

    @Test func `tag and policy changes on other secrets do not force a retry`() async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let putCount = Atomic<Int>(0)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, proceed in
                guard case .putSecretValue? = mutation.command.value as? SecretCommand else {
                    proceed()
                    return nil
                }
                putCount.add(1, ordering: .relaxed)
                gate.yield(proceed)
                return nil
            }
        }
        for name in ["s", "other"] { try await service.create(name) }
        let user = try await service.makeUser("u", policy: Self.policy)
        let put = service.begin(
            "PutSecretValue",
            json: jsonText(["SecretId": "s", "SecretString": "new", "ClientRequestToken": newToken()]), as: user)
        var waiting = held.makeAsyncIterator()
        let proceed = try #require(await waiting.next())
        try await service.ok("TagResource", ["SecretId": "other", "Tags": [["Key": "closed", "Value": "yes"]]])
        try await service.attach(
            Document.of(Document.statement("Deny", ["*"], principal: #"{"AWS":"\#(Self.caller)"}"#)), to: "other")
        proceed()
        #expect(try await put.get().status == 200)
        #expect(putCount.load(ordering: .relaxed) == 1)
    }

    /// The policy change is applied, but not yet visible to readers.
    @Test func `a read is not authorized by an outdated policy`() async throws {
        let service = try TestService()
        try await service.create("s")
        let user = try await service.makeUser("u")
        try await service.attach(Document.of(Document.statement(principal: #"{"AWS":"\#(Self.caller)"}"#)), to: "s")
        let request = #"{"SecretId":"s"}"#
        for _ in 0..<3 {
            #expect(try await service.call("GetSecretValue", json: request, as: user).status == 200)
            try await service.storeAccessDays()
        }
        let key = SecretKey(account: Self.account, name: try #require(SecretName("s")))
        let secret = try #require(try service.store.secrets.reference(at: SecretAddress(key: key)))
        let middle = DispatchSemaphore(value: 0)
        await withCheckedContinuation { stopped in
            service.log.propose(mutation(.deleteResourcePolicy(secret), in: service)) { _ in
                stopped.resume()
                middle.wait()
            }
        }
        let read = service.begin("GetSecretValue", json: request, as: user)
        try await service.eventLoop.submit {}.get()
        middle.signal()
        #expect(try await read.get().refusal.type == "AccessDeniedException")
    }

    /// The revocation and a later value change become visible together, in the middle of the read.
    @Test func `an in-flight read does not see a value written after the revocation`() async throws {
        let service = try TestService()
        try await service.create("s", "old")
        let user = try await service.makeUser("u", policy: Document.everything)
        _ = try await service.call("GetSecretValue", ["SecretId": "s"], as: user)
        let (revocation, _) = try service.identityChange { try $0.deleteInlinePolicy("p", on: .user("u")) }
        let first = try put("older", in: service)
        let second = try put("new", in: service)
        let entry = DispatchSemaphore(value: 0)
        let middle = DispatchSemaphore(value: 0)
        let secondApplied = service.eventLoop.makePromise(of: Void.self)
        // Blocks the applier so that the three changes form one batch, which pauses after the first change is applied
        // but not yet visible.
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
            service.log.propose(revocation) { _ in }
            service.log.propose(second) { _ in secondApplied.succeed() }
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
        try await secondApplied.futureResult.get()
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "new")
    }

    /// The revocation and the value change happen between the permission check and the snapshot.
    @Test func `a read whose snapshot is newer than its permissions is retried`() async throws {
        let service = try TestService()
        try await service.create("s", "old")
        let user = try await service.makeUser("u", policy: Document.everything)
        let changes = [
            try service.identityChange { try $0.deleteInlinePolicy("p", on: .user("u")) }.0,
            try put("new", in: service),
        ]
        let keys = AccessKeyCache(service.services, logger: service.services.state.logger)
        let principal = try #require(keys.find(user.accessKeyID)?.principal)
        let log = service.log
        let eventLoop = service.eventLoop
        let services = service.services
        let now = service.now
        let verifier = RequestVerifier(region: services.scope.region, service: "secretsmanager") { _, _ in nil }
        let endpoint = Endpoint(.secretsManager, GetSecretValue.self, verifier, RequestCounts())
        let runs = Atomic(0)
        let discarded = Atomic(0)
        let outcome = try await eventLoop.submit {
            var call = withRequest(
                method: "POST", path: "/", headers: [("host", TestService.host)], body: "{}",
                client: DisconnectNotifier()
            ) {
                Call($0, from: principal, to: endpoint, at: now, on: eventLoop, services)
            }
            call.state.isCurrent = true
            return Reply<DecryptedValue>.result { () throws(APIError) in
                try services.authorizer.read(
                    call.key(ofSecret: "s"), call, discarding: { _ in discarded.add(1, ordering: .relaxed) }
                ) {
                    call, rights throws(APIError) in
                    for change in runs.add(1, ordering: .relaxed).newValue == 1 ? changes : [] {
                        let done = DispatchSemaphore(value: 0)
                        log.propose(change) { _ in log.applier.whenEverythingIsVisible { done.signal() } }
                        done.wait()
                    }
                    return try call.value(ofSecret: "s", VersionSelector(), rights)
                }
            }
        }.get().value
        #expect(throws: APIError.self) { try outcome.get() }
        #expect([runs.load(ordering: .relaxed), discarded.load(ordering: .relaxed)] == [2, 1])
    }

    private func mutation(_ command: Command, in service: TestService) -> Mutation {
        Mutation(account: Self.account, at: service.now, keyTerm: service.store.keyring.currentTerm, command: command)
    }

    /// Builds the mutation that PutSecretValue would propose for a new value of `s`.
    private func put(_ value: String, in service: TestService) throws -> Mutation {
        let key = SecretKey(account: Self.account, name: try #require(SecretName("s")))
        let secret = try #require(try service.store.secrets.reference(at: SecretAddress(key: key)))
        let secrets = service.services.state.account(Self.account, at: service.now, on: service.eventLoop)
        let version = secrets.newVersion(
            VersionID(newToken()), (.string, SecretBytes(copying: value.utf8.span.bytes)), of: secret)
        return mutation(.putSecretValue(.init(secret: secret, version: version, stages: nil)), in: service)
    }

    @Test func `a new permission applies immediately, even to a secret that was just read`() async throws {
        let service = try TestService()
        try await service.create("s")
        let request = #"{"SecretId":"s"}"#
        let user = try await service.makeUser("u")
        let reader = try await service.makeUser("r", policy: Document.everything)
        try await service.ok("GetSecretValue", ["SecretId": "s"])
        for _ in 0..<2 { #expect(try await service.call("GetSecretValue", json: request, as: reader).status == 200) }
        for _ in 0..<3 {
            #expect(
                try await service.call("GetSecretValue", json: request, as: user).refusal.type
                    == "AccessDeniedException")
            try await service.attach(Document.of(Document.statement(principal: #"{"AWS":"\#(Self.caller)"}"#)), to: "s")
            #expect(try await service.call("GetSecretValue", json: request, as: user).string("SecretString") == "value")
            try await service.ok("DeleteResourcePolicy", ["SecretId": "s"])
        }
    }

    @Test func `a time-limited permission expires, even for a secret that was just read`() async throws {
        let service = try TestService()
        try await service.create("s")
        let request = #"{"SecretId":"s"}"#
        let policy = Document.of(
            Document.statement(if: #"{"DateLessThan":{"aws:CurrentTime":"2026-01-02T03:05:00Z"}}"#))
        let user = try await service.makeUser("u", policy: policy)
        try await service.ok("GetSecretValue", ["SecretId": "s"])
        for _ in 0..<3 { #expect(try await service.call("GetSecretValue", json: request, as: user).status == 200) }
        service.advance(milliseconds: 60_000)
        #expect(
            try await service.call("GetSecretValue", json: request, as: user).refusal.type == "AccessDeniedException")
    }

    @Test func `a write is authorized again if its secret is replaced under the same name`() async throws {
        let (held, gate) = AsyncStream<@Sendable () -> Void>.makeStream()
        let isHeld = Atomic<Bool>(false)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, proceed in
                if case .putSecretValue? = mutation.command.value as? SecretCommand,
                    !isHeld.exchange(true, ordering: .relaxed)
                {
                    gate.yield(proceed)
                } else {
                    proceed()
                }
                return nil
            }
        }
        try await service.create("s")
        let user = try await service.makeUser("u", policy: Self.policy)
        let put = service.begin(
            "PutSecretValue",
            json: jsonText(["SecretId": "s", "SecretString": "late", "ClientRequestToken": newToken()]), as: user)
        var waiting = held.makeAsyncIterator()
        let proceed = try #require(await waiting.next())
        try await service.ok("DeleteSecret", ["SecretId": "s", "ForceDeleteWithoutRecovery": true])
        try await service.create("s", "value", ["Tags": [["Key": "closed", "Value": "yes"]]])
        proceed()
        #expect(try await put.get().refusal.type == "AccessDeniedException")
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "value")
    }
}
