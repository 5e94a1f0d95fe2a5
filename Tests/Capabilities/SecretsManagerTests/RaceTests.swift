import MemoryLog
import NIOCore
import Requests
import Synchronization
import Testing

@testable import APISupport
@testable import Secrets
@testable import SecretsManagerSupport

@testable import State

@Suite("Writes that meet other writes, and logs that refuse", .timeLimit(.minutes(5)))
struct RaceTests {
    @Test(arguments: [true, false])
    func `a secret that is made anew under a write's feet is written to in its new form`(isRoot: Bool) async throws {
        let races = Counter()
        let service = try TestService { log in
            InterposedLog(log) { mutation, log, goOn in
                guard case .putSecretValue(let put)? = mutation.command.value as? SecretCommand, races.isFirst() else {
                    goOn()
                    return nil
                }
                // Between the look-up and the write: gone, and made again under the same name.
                func propose(_ command: Command, then: @escaping @Sendable () -> Void) {
                    log.propose(Mutation(account: mutation.account, at: mutation.at, keyTerm: mutation.keyTerm, command: command)) { _ in then() }
                }
                propose(.deleteSecret(put.secret, .immediately)) {
                    log.propose(
                        Mutation(
                            account: mutation.account, at: mutation.at, keyTerm: mutation.keyTerm,
                            command: .createSecret(.init(secret: SecretReference(name: put.secret.name, suffix: .random()))))
                    ) { _ in goOn() }
                }
                return nil
            }
        }
        try await service.create("s")
        let before = try await service.ok("DescribeSecret", ["SecretId": "s"]).string("ARN")
        let user = try await service.makeUser("w", policy: Document.everything)
        let members = ["SecretId": "s", "SecretString": "late", "ClientRequestToken": newToken()]
        let put = try await isRoot ? service.call("PutSecretValue", members) : service.call("PutSecretValue", members, as: user)
        #expect(put.status == 200 && put.string("ARN") != before)
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "late")
    }

    @Test func `a forced deletion that another one overtakes succeeds all the same`() async throws {
        let races = Counter()
        let service = try TestService { log in
            InterposedLog(log) { mutation, log, goOn in
                guard case .deleteSecret(let secret, .immediately)? = mutation.command.value as? SecretCommand, races.isFirst() else {
                    goOn()
                    return nil
                }
                let other = Mutation(account: mutation.account, at: mutation.at, keyTerm: mutation.keyTerm, command: .deleteSecret(secret, .immediately))
                log.propose(other) { _ in goOn() }
                return nil
            }
        }
        try await service.create("s")
        #expect(try await service.ok("DeleteSecret", ["SecretId": "s", "ForceDeleteWithoutRecovery": true]).string("Name") == "s")
        #expect(try await service.call("DescribeSecret", ["SecretId": "s"]).refusal.type == "ResourceNotFoundException")
    }

    @Test func `a write by full ARN never reaches the secret that took the name`() async throws {
        let service = try TestService { log in
            InterposedLog(log) { mutation, log, goOn in
                guard case .putSecretValue(let put)? = mutation.command.value as? SecretCommand else {
                    goOn()
                    return nil
                }
                let delete = Mutation(
                    account: mutation.account, at: mutation.at, keyTerm: mutation.keyTerm, command: .deleteSecret(put.secret, .immediately))
                let create = Mutation(
                    account: mutation.account, at: mutation.at, keyTerm: mutation.keyTerm,
                    command: .createSecret(.init(secret: SecretReference(name: put.secret.name, suffix: .random()))))
                log.propose(delete) { _ in log.propose(create) { _ in goOn() } }
                return nil
            }
        }
        try await service.create("s")
        let arn = try #require(try await service.ok("DescribeSecret", ["SecretId": "s"]).string("ARN"))
        let put = try await service.call("PutSecretValue", ["SecretId": arn, "SecretString": "late", "ClientRequestToken": newToken()])
        #expect(put.refusal == .notFound)
        #expect(try await service.stages("s") == [:])
    }

    @Test(arguments: [
        (ProposalFailure.diskFull, TestRefusal(status: 503, type: "ServiceUnavailableException", message: "The storage is full. Writes are accepted again when there is space.")),
        (.overloaded, TestRefusal(type: "ThrottlingException", message: "Rate exceeded")),
        (.stopping, TestRefusal(status: 503, type: "ServiceUnavailableException", message: "The server is shutting down.")),
        (.clocksDiffer, TestRefusal(status: 503, type: "ServiceUnavailableException", message: "The server's clock differs from the cluster's. Try again.")),
        (
            .outcomeUnknown,
            TestRefusal(
                status: 500, type: "InternalServiceError",
                message: "The cluster could not confirm the change, so it may or may not take effect.")
        ),
    ])
    func `a refused proposal becomes an error that SDKs try again, and reads go on`(_ failure: ProposalFailure, _ refusal: TestRefusal) async throws {
        let holder = Flag()
        let service = try TestService { log in
            InterposedLog(log) { _, _, goOn in
                if holder.flag.load(ordering: .relaxed) { return failure }
                goOn()
                return nil
            }
        }
        try await service.create("s")
        holder.flag.store(true, ordering: .relaxed)
        let writes: [(String, [String: any Sendable])] = [
            ("CreateSecret", ["Name": "t", "SecretString": "v", "ClientRequestToken": newToken()]),
            ("PutSecretValue", ["SecretId": "s", "SecretString": "v", "ClientRequestToken": newToken()]), ("DeleteSecret", ["SecretId": "s"]),
            ("TagResource", ["SecretId": "s", "Tags": [["Key": "k", "Value": "v"]]]),
        ]
        for (operation, members) in writes { #expect(try await service.call(operation, members).refusal == refusal) }
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "value")
        holder.flag.store(false, ordering: .relaxed)
        try await service.put("s")
    }

    @Test func `a read waits for a barrier that is answered from another thread`() async throws {
        let holder = LogHolder()
        let service = try TestService { inner in holder.keep(InterposedLog(inner)) }
        try await service.create("s")
        let interposed = try #require(holder.log.withLock { $0 })
        interposed.delaysBarriers.store(true, ordering: .relaxed)
        for _ in 0..<20 { #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "value") }
        #expect(try await service.call("GetSecretValue", ["SecretId": "none"]).refusal == .notFound)
        #expect(try await service.list() == ["s"])
        try await service.put("s", "more")
        for delays in [true, false] {
            interposed.delaysBarriers.store(delays, ordering: .relaxed)
            interposed.barrierFailure.withLock { $0 = .stopping }
            #expect(try await service.call("GetSecretValue", ["SecretId": "s"]).refusal.status == 503)
        }
    }

    @Test func `a write needs no barrier where the secret is known`() async throws {
        let holder = LogHolder()
        let service = try TestService { inner in holder.keep(InterposedLog(inner)) }
        try await service.create("s")
        let log = try #require(holder.log.withLock { $0 })
        await withCheckedContinuation { continuation in service.log.applier.whenEverythingIsVisible { continuation.resume() } }
        log.barrierFailure.withLock { $0 = .unavailable }
        try await service.put("s", "more")
        try await service.ok("TagResource", ["SecretId": "s", "Tags": [["Key": "k", "Value": "v"]]])
        // That there is no such secret only a barrier can tell.
        #expect(try await service.call("PutSecretValue", ["SecretId": "t", "SecretString": "v", "ClientRequestToken": newToken()]).refusal.status == 503)
    }

    @Test func `a user's new value needs no barrier, and every refusal does`() async throws {
        let holder = LogHolder()
        let service = try TestService { inner in holder.keep(InterposedLog(inner)) }
        try await service.create("s")
        let (writer, stranger) = (try await service.makeUser("w", policy: Document.everything), try await service.makeUser("x"))
        let log = try #require(holder.log.withLock { $0 })
        await withCheckedContinuation { continuation in service.log.applier.whenEverythingIsVisible { continuation.resume() } }
        log.barrierFailure.withLock { $0 = .unavailable }
        let token = newToken()
        // The last two: a secret that is missing, and a token that `apply` finds used.
        for (caller, name, value, status) in [(writer, "s", "a", 200), (stranger, "s", "a", 503), (writer, "t", "a", 503), (writer, "s", "b", 503)] {
            let answer = try await service.call("PutSecretValue", ["SecretId": name, "SecretString": value, "ClientRequestToken": token], as: caller)
            #expect(answer.status == status)
        }
    }

    @Test func `every read sees every write that was answered before it`() async throws {
        let service = try TestService()
        try await service.create("s", "0")
        for round in 1...60 {
            try await service.put("s", "\(round)")
            #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "\(round)")
            if round % 20 == 0 {
                try await service.create("n\(round)")
                #expect(try await service.list().last == "n\(round)")
            }
        }
    }
}

private final class Counter: Sendable {
    private let count = Atomic<Int>(0)
    func isFirst() -> Bool { count.add(1, ordering: .relaxed).oldValue == 0 }
}

private final class Flag: Sendable {
    let flag = Atomic<Bool>(false)
}
