internal import ByteCodec
internal import LMDB
internal import Replicas
internal import Rotation
internal import State

/// Applies ``StandbyRotationCommand``.
extension Transition {
    mutating func execute(_ command: StandbyRotationCommand, in txn: inout WriteTransaction) throws {
        switch command {
        case .requestTakeoverCheck:
            for region in try store.standby.regionsWithRuleReplicas(in: txn) {
                var check = try store.standby.takeoverCheck(with: region, in: txn)
                check.requestedIndex = index
                try put(check, at: TakeoverCheck.key(of: region), in: &txn)
            }
        case .confirmNoTakeover(let region, let confirmedIndex):
            var check = try store.standby.takeoverCheck(with: region, in: txn)
            guard confirmedIndex > check.confirmedIndex, confirmedIndex <= check.requestedIndex else { return }
            check.confirmedIndex = confirmedIndex
            // An answer says nothing about a takeover that showed after its question.
            if mutation.level < .v0_12 || confirmedIndex == check.requestedIndex { check.hasTakenOver = false }
            try put(check, at: TakeoverCheck.key(of: region), in: &txn)
        case .recordTakeover(let region):
            _ = try requireRegion(region, in: txn)
            var check = try store.standby.takeoverCheck(with: region, in: txn)
            check.hasTakenOver = true
            store.servingCache.invalidate(at: index)
            try put(check, at: TakeoverCheck.key(of: region), in: &txn)
            try expectClaims(from: region, in: &txn)
        case .beginUpload(let region, let session, let id):
            try requireCurrentSession(session: session, of: region, in: txn)
            try requireSharedAccount(mutation.account, with: region, in: txn)
            if let previous = try store.get(FunctionUpload.key(of: region), in: txn) {
                try dropUpload(previous.id, of: previous.account, in: &txn)
            }
            try put(FunctionUpload(account: mutation.account, id: id), at: FunctionUpload.key(of: region), in: &txn)
        case .putCode(let region, let session, let id, let part, let bytes):
            try requireCurrentSession(session: session, of: region, in: txn)
            try requireSharedAccount(mutation.account, with: region, in: txn)
            guard
                try store.get(FunctionUpload.key(of: region), in: txn)
                    == FunctionUpload(account: mutation.account, id: id)
            else { return }
            try putCopiedCode(id, part: part, bytes, in: &txn)
        case .putFunctionCopy(let region, let session, let key, let copy):
            try requireCurrentSession(session: session, of: region, in: txn)
            if copy != nil {
                try requireSharedAccount(key.account, with: region, in: txn)
                guard try store.standby.acceptedFunctions(among: [key], from: region, in: txn).contains(key) else {
                    return
                }
            }
            let source = RegionalFunctionKey(region: region, key: key)
            // A former primary must not choose the code and role that resumed rotations run.
            if try store.replicas.region(region, in: txn)?.lastPromotion != nil,
                try hasDormantRotation(naming: source, in: txn)
            {
                return
            }
            try putFunctionCopy(copy, of: source, in: &txn)
        }
    }

    private func requireSharedAccount(_ account: AccountID, with region: String, in txn: borrowing WriteTransaction)
        throws
    {
        guard try store.standby.isAccount(account, sharedWith: region, in: txn) else {
            throw StandbyFailure.accountsNotShared.asFailure
        }
    }
}

extension StandbyQueries {
    /// Returns the functions of which this region stores copies: those in an account that a rule of `region` covers,
    /// those that rotate a removed rule's replicas, which keep following. During a switch-over from `region` it accepts
    /// all, since a scan of the rotations for each function would block `apply` for too long.
    func acceptedFunctions(
        among keys: [FunctionKey], from region: String, in txn: borrowing some Transaction & ~Copyable
    )
        throws -> Set<FunctionKey>
    {
        if try store.contains(IncomingSwitchOver.key(of: region), in: txn) {
            return Set(keys)
        }
        let rules = try record(.incoming, of: region, in: txn).rules
        let unused = try store.functions.unused(
            among: Set(keys.filter { !rules.covers($0.account) }), of: region, in: txn
        ) {
            number in
            try store.replicas.replication(of: number, in: txn).map { $0.primaryRegion == region && $0.isRuleReplica }
                == true
        }
        return Set(keys).subtracting(unused)
    }
}
