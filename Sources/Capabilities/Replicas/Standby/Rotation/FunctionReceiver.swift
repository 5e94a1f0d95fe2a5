internal import LMDB
internal import Logging
internal import Requests
internal import Rotation
internal import State

/// The standby's end of the ``FunctionChannel``.
struct FunctionReceiver {
    let region: String
    let session: UInt64
    let localCluster: LocalClusterContext

    private var store: StateStore { localCluster.store }

    func answer(_ request: FunctionRequest) async throws -> FunctionResponse {
        switch request {
        case .list(let entries, let start, let isLast):
            try await localCluster.handle.catchUp()
            guard try store.region(region)?.session == session else { throw RegionRefusal.sessionEnded }
            try await deleteCopies(after: start, missingFrom: entries.map(\.key), isLast: isLast)
            let outdated = try entries.filter { entry in
                try store.environment.read { txn in try store.isAccount(entry.key.account, sharedWith: region, in: txn)
                }
                    && !store.isFunctionCopyCurrent(
                        FunctionSource(region: region, key: entry.key), version: entry.version)
            }
            return .needsFunctions(outdated.map(\.key))
        case .put(let export, let upload):
            var (copy, missingPartCount) = try store.importFunction(export, from: region)
            if missingPartCount > 0 {
                guard let upload else {
                    return .needsCode(CodeID(partCount: missingPartCount, at: localCluster.clock()))
                }
                copy.code = upload
            }
            return try await propose(
                .putFunctionCopy(region: region, session: session, export.key, copy), in: export.key.account)
        case .putCode(let account, let upload, let part, let bytes):
            return try await propose(.putCode(region: region, session: session, upload, part: part, bytes), in: account)
        }
    }

    /// Keeps the copies that dormant rotations need, since a superseded primary no longer lists their functions.
    private func deleteCopies(after start: FunctionKey?, missingFrom page: [FunctionKey], isLast: Bool) async throws {
        let listed = Set(page)
        let unlisted = try store.environment.read { txn in try store.functionCopyKeys(from: region, in: txn) }.filter {
            key in
            !listed.contains(key) && start.map { $0 < key } != false && (isLast || page.last.map { key < $0 } == true)
        }
        guard !unlisted.isEmpty else { return }
        let needed = try store.functionsOfDormantRotations()
        for key in unlisted where !needed.contains(FunctionSource(region: region, key: key)) {
            _ = try await propose(.putFunctionCopy(region: region, session: session, key, nil), in: key.account)
        }
    }

    /// A function that cannot be stored does not end the session, which also carries secrets and revocations.
    private func propose(_ command: StandbyRotationCommand, in account: AccountID) async throws -> FunctionResponse {
        let reason: String
        do {
            let outcome = try await localCluster.handle.propose(Command(command), in: account)
            guard let refusal = RegionRefusal(outcome) else { return .done }
            guard refusal != .sessionEnded else { throw refusal }
            reason = "\(outcome)"
        } catch ProposalFailure.diskFull {
            reason = "a disk is low"
        }
        localCluster.logger.warning(
            "cannot store the copy of a function; retrying", metadata: ["region": "\(region)", "reason": "\(reason)"])
        return .failed
    }
}
