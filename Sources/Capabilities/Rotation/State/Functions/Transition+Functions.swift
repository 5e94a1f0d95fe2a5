import ByteCodec
package import LMDB
import RotationClient
import Secrets
package import State

/// Applies commands on functions, their code and their invocations.
extension Transition {
    mutating func execute(_ command: FunctionCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .putCode(let id, let part, let bytes):
            try put(CodePart(content: bytes), at: CodePart.key(id, part: part), in: &txn)
            try moveAlarm(.upload(id, of: mutation.account), from: nil, to: id.deadline, in: &txn)
        case .dropUpload(let id): try dropUpload(id, of: mutation.account, in: &txn)
        case .putFunction(let name, let expectedRevision, let function):
            try put(function, as: FunctionKey(account: mutation.account, name: name), expectedRevision, in: &txn)
        case .invoke(let function, let number, let payload, let isSynchronous):
            guard try store.functions.hasRoomForInvocation(in: mutation.account, txn) else {
                throw StoreFailure.rotation(.tooManyInvocations)
            }
            let key = InvocationKey(account: mutation.account, function: function, number: number)
            try add(
                Invocation(
                    key: key, purpose: .directCall(payload: payload, isSynchronous: isSynchronous),
                    deadline: invocationWaitDeadline),
                in: &txn)
        case .claimInvocation(let key, let claim, let deadline):
            guard let unclaimed = try store.functions.invocation(key, in: txn), unclaimed.claim == nil else { break }
            try remove(unclaimed, in: &txn)
            try add(Invocation(key: key, purpose: unclaimed.purpose, deadline: deadline, claim: claim), in: &txn)
        case .completeInvocation(let key, let nonce, _, let result):
            guard let invocation = try store.functions.invocation(key, in: txn), invocation.claim?.nonce == nonce else {
                break
            }
            if case .pendingResult = invocation.purpose { break }
            try endInvocation(invocation, with: result, in: &txn)
        case .expireInvocation(let key):
            guard let invocation = try store.functions.invocation(key, in: txn), let deadline = invocation.deadline
            else { break }
            if deadline <= mutation.at {
                try endInvocation(invocation, with: nil, in: &txn)
            } else if mutation.level >= .v0_12,
                let corrected = Invocation.correctedDeadline(deadline, at: mutation.latestTime)
            {
                try remove(invocation, in: &txn)
                try add(
                    Invocation(key: key, purpose: invocation.purpose, deadline: corrected, claim: invocation.claim),
                    in: &txn)
            }
        case .removeInvocation(let key):
            if let invocation = try store.functions.invocation(key, in: txn) { try remove(invocation, in: &txn) }
        case .resumeAllRotations: try endRestorePause(in: &txn)
        }
        return .done
    }

    // MARK: Functions

    private mutating func put(
        _ function: StoredFunction?, as key: FunctionKey, _ expectedRevision: VersionID?, in txn: inout WriteTransaction
    ) throws {
        let existingFunction = try store.get(StoredFunction.key(key), in: txn)
        guard existingFunction?.revision == expectedRevision else { throw StoreFailure.rotation(.functionChanged) }
        try replace(existingFunction, with: function, at: StoredFunction.key(key), in: &txn)
    }

    /// Writes or deletes a row of the table `functions`, attaches its uploaded code, and deletes the code that it had.
    mutating func replace(
        _ existingFunction: StoredFunction?, with function: StoredFunction?, at rowKey: RowKey<StoredFunction>,
        in txn: inout WriteTransaction
    ) throws {
        if let id = function?.code, id != existingFunction?.code {
            for part in 0..<id.partCount {
                guard try store.contains(CodePart.key(id, part: part), in: txn) else {
                    throw StoreFailure.rotation(.codeIncomplete)
                }
            }
            try moveAlarm(.upload(id, of: mutation.account), from: id.deadline, to: nil, in: &txn)
        }
        if let id = existingFunction?.code, id != function?.code { try removeCode(id, of: mutation.account, in: &txn) }
        guard let function else { return try delete(rowKey, in: &txn) }
        try put(function, at: rowKey, in: &txn)
    }

    /// Deletes uploaded code, unless a function references it.
    package mutating func dropUpload(_ id: CodeID, of account: AccountID, in txn: inout WriteTransaction) throws {
        let alarm = Alarm.upload(id, of: account).key(at: id.deadline)
        if try tables.alarms.raw.contains(alarm.span.bytes, in: txn) { try removeCode(id, of: account, in: &txn) }
    }

    private mutating func removeCode(_ id: CodeID, of account: AccountID, in txn: inout WriteTransaction) throws {
        for part in 0..<id.partCount { try delete(CodePart.key(id, part: part), in: &txn) }
        try moveAlarm(.upload(id, of: account), from: id.deadline, to: nil, in: &txn)
    }

    // MARK: Invocations

    /// The deadline for an invocation that starts waiting now.
    var invocationWaitDeadline: Timestamp { mutation.at.adding(milliseconds: StateLimits.invocationWaitMilliseconds) }

    mutating func add(_ invocation: Invocation, in txn: inout WriteTransaction) throws {
        try put(invocation, at: invocation.rowKey, in: &txn)
        try moveAlarm(.invocation(invocation.key), from: nil, to: invocation.deadline, in: &txn)
    }

    /// Removes an invocation, unless a runner has claimed it.
    ///
    /// - Returns: Whether the invocation no longer exists.
    @discardableResult
    mutating func cancelIfUnclaimed(_ key: InvocationKey, in txn: inout WriteTransaction) throws -> Bool {
        guard let invocation = try store.functions.invocation(key, in: txn) else { return true }
        if invocation.claim == nil { try remove(invocation, in: &txn) }
        return invocation.claim == nil
    }

    /// - Parameter result: Nil if the invocation has timed out.
    private mutating func endInvocation(
        _ invocation: Invocation, with result: InvocationResult?, in txn: inout WriteTransaction
    )
        throws
    {
        try remove(invocation, in: &txn)
        switch (invocation.purpose, result) {
        case (.rotationStep(_, let secret, _, _), _):
            let timeoutMessage =
                invocation.claim.map { "The runner '\($0.runnerName)' \(StepReport.timeoutPhrase)" }
                ?? "No runner has fetched the step."
            var timeout = InvocationResult(isError: true, text: timeoutMessage)
            if mutation.level >= .v0_14 {
                timeout.sentReport = StepReport(failedStage: invocation.claim == nil ? nil : .timeout)
            }
            try handleStepResult(of: secret, invocation.key, with: result ?? timeout, in: &txn)
        case (.directCall(_, isSynchronous: true), let result?):
            try add(
                Invocation(
                    key: invocation.key, purpose: .pendingResult(result), deadline: invocationWaitDeadline,
                    claim: invocation.claim), in: &txn)
        case (.directCall, _), (.pendingResult, _): break
        }
    }

    private mutating func remove(_ invocation: Invocation, in txn: inout WriteTransaction) throws {
        try delete(invocation.rowKey, in: &txn)
        try moveAlarm(.invocation(invocation.key), from: invocation.deadline, to: nil, in: &txn)
    }
}
