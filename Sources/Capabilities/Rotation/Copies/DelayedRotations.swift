internal import API
internal import LMDB
internal import NIOCore
internal import Secrets
internal import State

/// A rotation whose check for dependants is outdated, because it has waited for a runner or a retry since.
struct DelayedRotation: Sendable {
    /// A program that starts within this time could as well start between two steps.
    fileprivate static let checkAgeMillisecondsMax: Int64 = 1_000
    /// Incomplete holds stop no younger rotation, which thus outlasts an election.
    fileprivate static let failoverMilliseconds: Int64 = 30_000

    let secret: SecretKey
    let startedAt: Timestamp
    let withdrawal: Command
}

extension RotationQueries {
    func delayedRotations(among invocations: [Invocation], at now: Timestamp) throws -> [DelayedRotation] {
        try invocations.compactMap { invocation in
            guard case .rotationStep(.createSecret, let secret, let token, false) = invocation.purpose,
                case let key = SecretKey(account: invocation.key.account, name: secret.name),
                let record = try store.secrets.record(at: SecretAddress(key: key)),
                case let rotation = try report(of: record).rotation, let run = rotation.run, run.yieldsToDependants,
                run.failureCount > 0
                    || run.startedAt.adding(milliseconds: DelayedRotation.checkAgeMillisecondsMax) < now,
                try functionKinds(of: rotation).database?.isShared == true
            else { return nil }
            return DelayedRotation(
                secret: key, startedAt: run.startedAt, withdrawal: .rotation(secret, .withdraw(token: token)))
        }
    }
}

extension Call {
    /// Withdraws the rotations that would now lock a dependant out, or whose search fails.
    func withdrawIfInUse(_ rotations: [DelayedRotation]) throws(APIError) -> Reply<Void> {
        guard !rotations.isEmpty, let source = services.state.loginUses else { return .now(()) }
        return try holds().flatMap { holds throws(APIError) in
            try readOffloaded(as: .query) { [now] _ in
                rotations.filter {
                    guard let use = try? source.use(of: $0.secret, planned: nil, holds: holds) else { return true }
                    var dependants = use.dependants(for: use.purpose == .schedule ? .manual : use.purpose)
                    if now < $0.startedAt.adding(milliseconds: DelayedRotation.failoverMilliseconds) {
                        dependants.isComplete = true
                    }
                    return !dependants.isEmpty
                }
            }
        }.flatMap { inUse throws(APIError) in
            // The node decides this, not the runner.
            var node = state
            (node.permit, node.audit) = (nil, nil)
            var result = Reply.now(())
            for rotation in inUse {
                let reply = try node.propose(rotation.withdrawal).map { outcome throws(APIError) in
                    if case .failed(let failure) = outcome { throw APIError(failure) }
                }
                result = result.flatMap { _ in reply }
            }
            return result
        }
    }
}
