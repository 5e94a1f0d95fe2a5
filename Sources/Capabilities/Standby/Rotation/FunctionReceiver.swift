internal import LMDB
internal import Logging
internal import RegionLinks
internal import Replicas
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
            guard try store.replicas.region(region)?.session == session else { throw RegionRefusal.sessionEnded }
            let frozen = try await localCluster.runtime.runBlocking {
                try store.functions.functionsOfDormantRotations()
            }
            try await deleteCopies(after: start, missingFrom: entries.map(\.key), isLast: isLast, except: frozen)
            let outdated = try entries.filter { entry in
                let source = RegionalFunctionKey(region: region, key: entry.key)
                let isShared = try store.environment.read { txn in
                    try store.standby.isAccount(entry.key.account, sharedWith: region, in: txn)
                }
                return try isShared && !frozen.contains(source)
                    && !store.functions.isFunctionCopyCurrent(source, version: entry.version)
            }
            return .needsFunctions(try await accepted(outdated.map(\.key)))
        case .put(let export, let upload):
            guard try await !accepted([export.key]).isEmpty else { return failure("no standby rule covers it") }
            var (copy, missingPartCount) = try store.functions.importFunction(export, from: region)
            let source = RegionalFunctionKey(region: region, key: export.key)
            let partCount = copy.code?.partCount ?? missingPartCount
            guard
                try store.environment.read({ txn in
                    try store.functions.hasRoom(forCopy: source, partCount: partCount, in: txn)
                })
            else { return failure("the account has reached its limit of functions or code") }
            if missingPartCount > 0 {
                guard let upload else {
                    let id = CodeID(partCount: missingPartCount, at: localCluster.clock())
                    let response = try await propose(
                        .beginUpload(region: region, session: session, id), in: export.key.account)
                    return response == .done ? .needsCode(id) : response
                }
                copy.code = upload
            }
            return try await propose(
                .putFunctionCopy(region: region, session: session, export.key, copy), in: export.key.account)
        case .putCode(let account, let upload, let part, let bytes):
            return try await propose(.putCode(region: region, session: session, upload, part: part, bytes), in: account)
        }
    }

    private func accepted(_ keys: [FunctionKey]) async throws -> [FunctionKey] {
        try await localCluster.runtime.runBlocking {
            try store.environment.read { txn in try store.standby.acceptedFunctions(among: keys, from: region, in: txn)
            }
            .sorted()
        }
    }

    private func deleteCopies(
        after start: FunctionKey?, missingFrom page: [FunctionKey], isLast: Bool,
        except frozen: Set<RegionalFunctionKey>
    ) async throws {
        let listed = Set(page)
        let unlisted = try store.environment.read { txn in try store.functions.copyKeys(from: region, in: txn) }.filter
        {
            key in
            !listed.contains(key) && start.map { $0 < key } != false && (isLast || page.last.map { key < $0 } == true)
        }
        for key in unlisted where !frozen.contains(RegionalFunctionKey(region: region, key: key)) {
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
        return failure(reason)
    }

    private func failure(_ reason: String) -> FunctionResponse {
        localCluster.logger.warning(
            "cannot store the copy of a function; retrying", metadata: ["region": "\(region)", "reason": "\(reason)"])
        return .failed
    }
}
