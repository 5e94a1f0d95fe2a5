import MemoryLog
import NIOCore
import Requests
import Synchronization
import Testing

@testable import API

@testable import APISupport
@testable import Secrets
@testable import SecretsManagerSupport
@testable import State

/// Returns an outcome that is unique to the account.
private func outcome(for account: AccountID) -> Outcome {
    SecretName("\(account)").map { .failed(.secretAlreadyExists($0)) } ?? .done
}

/// Records the size of each batch and completes its writes in reverse order. Writes for odd account numbers fail.
private final class BatchRecordingLog: ReplicatedLog {
    let sizes = Mutex<[Int]>([])
    let isReadableNow = true

    func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        propose(together: [mutation]) { completion($1) }
    }

    func propose(
        together mutations: [Mutation], completion: @escaping @Sendable (Int, Result<Outcome, ProposalFailure>) -> Void
    ) {
        sizes.withLock { $0.append(mutations.count) }
        Task {
            for (index, mutation) in mutations.enumerated().reversed() {
                completion(
                    index,
                    mutation.account.rawValue.isMultiple(of: 2)
                        ? .success(outcome(for: mutation.account)) : .failure(.overloaded))
            }
        }
    }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        completion(.success(()))
    }
}

@Suite("Write batching within one event loop tick", .timeLimit(.minutes(5)))
struct WriteBatcherTests {
    @Test(
        "writes are proposed together, and each gets its own outcome",
        arguments: [(1, [1]), (32, [32]), (70, [32, 32, 6])])
    func together(count: Int, sizes: [Int]) async throws {
        let log = BatchRecordingLog()
        let service = try TestService { _ in log }
        let accounts = try (0..<count).map { try #require(AccountID("\(100_000_000_000 + $0)")) }
        let cluster = service.services.state
        let now = service.now
        let eventLoop = service.eventLoop
        let replies = try await eventLoop.submit {
            accounts.map { cluster.account($0, at: now, on: eventLoop).propose(.createAccount) }
        }.get()
        for (number, reply) in replies.enumerated() {
            guard case .afterWrite = reply else {
                Issue.record("write \(number) is answered before the log has it")
                continue
            }
            if number.isMultiple(of: 2) {
                #expect(try await reply.value == outcome(for: accounts[number]))
            } else {
                await #expect(throws: StateFailure.log(.overloaded)) { try await reply.value }
            }
        }
        #expect(log.sizes.withLock { $0 } == sizes)
    }

    @Test("a refusal does not wait for a stalled write")
    func refusal() async throws {
        let held = Mutex<(@Sendable () -> Void)?>(nil)
        let service = try TestService { log in
            InterposedLog(log) { mutation, _, proceed in
                guard mutation.command == .createAccount else { return .overloaded }
                held.withLock { $0 = proceed }
                return nil
            }
        }
        let secrets = service.services.state.account(.nobody, at: service.now, on: service.eventLoop)
        let replies = try await service.eventLoop.submit {
            (secrets.propose(.createAccount), secrets.propose(.migrate))
        }.get()
        let (slow, refused) = replies
        guard case (.afterWrite, .afterWrite) = replies else {
            Issue.record("a write is answered before the log has it")
            return
        }
        await #expect(throws: StateFailure.log(.overloaded)) { try await refused.value }
        held.withLock { $0 }?()
        #expect(try await slow.value == .done)
    }

    @Test("a failed write falls back once, on its event loop, and the later steps get the second outcome")
    func fallback() async throws {
        let log = BatchRecordingLog()
        let service = try TestService { _ in log }
        let eventLoop = service.eventLoop
        let accepted = try #require(AccountID("100000000000"))
        let refused = try #require(AccountID("100000000001"))
        let view = service.services.state.account(refused, at: service.now, on: eventLoop)
        let reply = try await eventLoop.submit {
            view.propose(.createAccount).recover { error in
                #expect(eventLoop.inEventLoop)
                #expect(error as? StateFailure == .log(.overloaded))
                return view.propose(.createAccount, in: accepted)
            }.map { [$0] }
        }.get()
        #expect(try await reply.value == [outcome(for: accepted)])
        #expect(log.sizes.withLock { $0 } == [1, 1])
    }
}
