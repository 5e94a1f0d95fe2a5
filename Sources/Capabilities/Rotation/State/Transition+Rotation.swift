import ByteCodec
import LMDB
import Secrets
import State

/// Applies RotateSecret, CancelRotateSecret, and the rotation changes that come from the leader and from runners.
extension Transition {
    /// A working copy of a secret and its rotation, for a command that changes both.
    fileprivate struct RotationUpdate {
        var record: SecretRecord
        var rotation: SecretRotation
        /// Versions to delete, such as the copies that were made for a test.
        var removedVersions: [SecretVersion] = []
        var addedVersion: NewVersion?
    }

    mutating func execute(_ command: RotationCommand, on secret: SecretReference, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        let record = try requireLiveSecret(secret, in: txn)
        let old = try store.rotation(of: record, in: txn)
        var new = RotationUpdate(record: record, rotation: old)
        var version = old.run.flatMap { $0.isTest ? nil : $0.token }
        switch command {
        case .rotate(let function, let rules, let start):
            version = try rotate(&new, by: function, rules, start, in: txn)
        case .test(let function, let copy):
            new.abandonTest(at: mutation.at)
            try test(&new, by: function, on: copy, in: txn)
            version = copy.id
        case .check(let function, let checked): try new.rotation.beginCheck(of: checked, by: function, at: mutation.at)
        case .cancel: new.rotation.disable(at: mutation.at)
        case .retry:
            guard version != nil else { throw StoreFailure.rotation(.notInProgress) }
            guard old.run?.phase != .paused else { throw StoreFailure.rotation(.disabled) }
            new.rotation.resume()
        case .abandon:
            guard old.run != nil || record.unfinishedVersion != nil else { throw StoreFailure.rotation(.notInProgress) }
            new.abandonTest(at: mutation.at)
            new.rotation.abandon("An operator has given it up.", at: mutation.at)
            new.record.detach(.pending)
            version = nil
        case .wake(let token):
            guard let due = old.dueAt(secret: record.number), due <= mutation.at, let function = old.settings?.function
            else { return .done }
            if old.run == nil {
                new.rotation.begin(token, by: function, of: &new.record, at: mutation.at)
            } else {
                new.rotation.resume()
            }
        }
        try save(new, replacing: record, old, in: &txn)
        return version.map { .version(arn(record), $0, stages: []) } ?? .secret(arn(record))
    }

    /// - Returns: The version that the rotation or its test works on.
    private func rotate(
        _ new: inout RotationUpdate, by function: String, _ rules: RotationRules?, _ start: RotationCommand.Start,
        in txn: borrowing WriteTransaction
    ) throws -> VersionID? {
        let before = new.rotation.settings
        new.abandonTest(at: mutation.at)
        new.rotation.settings = RotationSettings(function: function, rules: rules ?? before?.rules, isEnabled: true)
        if new.rotation.settings?.rules != before?.rules || before?.isEnabled != true {
            new.rotation.scheduleNextWindow(after: mutation.at)
        }
        if let unfinished = new.rotation.run?.token ?? new.record.unfinishedVersion {
            // An unfinished rotation resumes when given its own token or, after a cancellation, any token (behaviour
            // 3.14).
            guard start == .now(token: unfinished) || before?.isEnabled == false else {
                throw StoreFailure.rotation(.unfinished)
            }
            if new.rotation.run == nil {
                new.rotation.begin(unfinished, by: function, of: &new.record, at: mutation.at)
            }
            new.rotation.resume()
            return unfinished
        }
        switch start {
        case .now(let token):
            var loadedRecord = new.record
            try store.load(token, into: &loadedRecord, in: txn)
            // If the version exists, this is a repeated request whose rotation has already finished.
            if loadedRecord.version(token) == nil {
                new.rotation.begin(token, by: function, of: &new.record, at: mutation.at)
            }
            return token
        case .later(let copy):
            if let copy { try test(&new, by: function, on: copy, in: txn) }
            return copy?.id
        }
    }

    private func test(
        _ new: inout RotationUpdate, by function: String, on copy: NewVersion, in txn: borrowing WriteTransaction
    ) throws {
        guard new.rotation.run == nil, new.record.unfinishedVersion == nil else {
            throw StoreFailure.rotation(.unfinished)
        }
        new.removedVersions += try evictOldVersions(in: &new.record, in: txn)
        try new.record.add(copy, stages: [.pending], valueNumber: nextValueNumber, at: mutation.at, mutation.level)
        new.addedVersion = copy
        new.rotation.beginTest(copy.id, by: function, at: mutation.at)
    }

    /// Handles the result of a step. The step's invocation has already been removed.
    mutating func endStep(
        of secret: SecretReference, _ key: InvocationKey, with result: InvocationResult, in txn: inout WriteTransaction
    ) throws {
        guard var record = try find(secret, in: txn) else { return }
        try attachAnnexes(to: &record, in: txn)
        let old = try store.rotation(of: record, in: txn)
        var new = RotationUpdate(record: record, rotation: old)
        if old.check?.invocation == key {
            new.rotation.endCheck(with: result, at: mutation.at)
        } else {
            guard old.invocation == key else { return }
            if old.run?.phase == .invoked { new.dropTestCopy() }
            new.rotation.handleResult(result, at: mutation.at)
        }
        try save(new, replacing: record, old, in: &txn)
    }

    // MARK: Other commands

    /// Updates a secret's rotation. Called for every change to a secret.
    mutating func updateRotationAfterChange(_ record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let old = try store.rotation(of: record.number, in: txn) else { return }
        guard try store.primaryRegion(of: record, in: txn) == nil else { return }
        var new = old
        new.handleSecretChange(record, at: mutation.at)
        try save(new, of: record, replacing: old, in: &txn)
    }

    /// Whether the command removes AWSPENDING from a version that has no value yet. Such a version exists only in the
    /// rotation state.
    mutating func removesEmptyVersion(_ command: UpdateSecretVersionStage, in txn: borrowing WriteTransaction) throws
        -> Bool
    {
        guard command.stage == .pending, command.moveTo == nil, let record = try find(command.secret, in: txn),
            let run = try store.rotation(of: record.number, in: txn)?.run
        else { return false }
        return !run.hasValue && run.token == command.removeFrom
    }

    mutating func removeRotation(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let old = try store.rotation(of: record.number, in: txn) else { return }
        if let key = old.invocation ?? old.check?.invocation { try cancelIfUnclaimed(key, in: &txn) }
        try moveAlarm(.rotation(record), from: old.dueAt(secret: record.number), to: nil, in: &txn)
        try delete(tables.rotations, key: StateKeys.number(record.number).span.bytes, in: &txn)
    }

    // MARK: Rows

    private mutating func save(
        _ new: RotationUpdate, replacing record: SecretRecord, _ old: SecretRotation, in txn: inout WriteTransaction
    ) throws {
        if let copy = new.addedVersion { try store(copy, at: takeValueNumber(), in: &txn) }
        for version in new.removedVersions { try remove(version, in: &txn) }
        try save(new.rotation, of: record, replacing: old, in: &txn)
        guard new.record != record || RotationSummary(new.rotation) != RotationSummary(old) else { return }
        var changed = new.record
        changed.touch(at: mutation.at)
        try save(&changed, replacing: SecretSortKeys(record), in: &txn)
    }

    /// Stores a rotation, and updates its invocation and its alarm to match.
    mutating func save(
        _ rotation: SecretRotation, of record: SecretRecord, replacing old: SecretRotation,
        in txn: inout WriteTransaction
    ) throws {
        guard rotation != old else { return }
        var new = rotation
        if let key = new.invocation, new.run?.phase != .invoked, try cancelIfUnclaimed(key, in: &txn) {
            new.invocation = nil
        }
        if mutation.level >= .v0_9 { new.retainKeyEvents(of: old) }
        try advanceCheck(&new, of: record, in: &txn)
        auditRotationEvents(of: new, since: old, record)
        if new.invocation == nil, new.check?.invocation == nil, let run = new.run, run.phase == .ready {
            // Later steps keep the queue position of the first step, so that a database is not left waiting with a new
            // password while a thousand other rotations start.
            let key = InvocationKey(
                account: record.account, function: FunctionKey.name(in: run.function),
                number: old.invocation?.number ?? index)
            let deadline = run.isTest ? invocationWaitDeadline : nil
            try add(
                Invocation(
                    key: key, purpose: .step(run.step, of: record.reference, run.token, isTest: run.isTest),
                    deadline: deadline), in: &txn)
            new.invocation = key
            new.run?.phase = .invoked
        }
        try moveAlarm(
            .rotation(record), from: old.dueAt(secret: record.number), to: new.dueAt(secret: record.number), in: &txn)
        try seal(tables.rotations, key: StateKeys.number(record.number).span.bytes, in: &txn) { $0.write(new) }
    }

    /// Records the new events in the audit trail, under AWS's event names. A function's error text is omitted, since it
    /// could contain secrets.
    private mutating func auditRotationEvents(
        of rotation: SecretRotation, since old: SecretRotation, _ record: SecretRecord
    ) {
        for event in rotation.events.reversed().prefix(while: { $0 != old.events.last }).reversed() {
            let action: String
            switch event.kind {
            case .started: action = "RotationStarted"
            case .succeeded: action = "RotationSucceeded"
            case .stepFailed: action = "RotationFailed"
            case .abandoned: action = "RotationAbandoned"
            case .testStarted: action = "TestRotationStarted"
            case .testSucceeded: action = "TestRotationSucceeded"
            case .testFailed: action = "TestRotationFailed"
            case .stepDone, .paused: continue
            }
            let hasFailed = event.kind == .stepFailed || event.kind == .testFailed
            let function = (event.kind == .testFailed ? old.check?.function : nil) ?? old.run?.function
            let error = hasFailed ? "Error when executing lambda \(function ?? "") during \(event.step) step" : nil
            note(action, on: arn(record), ["VersionId": event.token.rawValue], error: error)
        }
    }

    /// Invokes the function for a pending check once no attempt is in progress. An unclaimed check is cancelled when
    /// its rotation ends.
    private mutating func advanceCheck(
        _ rotation: inout SecretRotation, of record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        guard let check = rotation.check else { return }
        guard let run = rotation.run, run.token == check.token else {
            if let key = check.invocation, try !cancelIfUnclaimed(key, in: &txn) { return }
            return rotation.endCheck(
                with: InvocationResult(isError: true, text: "The rotation has ended meanwhile. Check again."),
                at: mutation.at)
        }
        guard check.invocation == nil, rotation.invocation == nil, !run.isAttemptInProgress else { return }
        let key = InvocationKey(account: record.account, function: FunctionKey.name(in: check.function), number: index)
        let purpose = Invocation.Purpose.step(
            .testSecret, of: record.reference, rotation.hasSetPassword ? run.token : check.version, isTest: true)
        try add(
            Invocation(
                key: key, purpose: purpose, deadline: mutation.at.adding(milliseconds: RotationCheck.waitMilliseconds)),
            in: &txn)
        rotation.check?.invocation = key
    }
}

extension Transition.RotationUpdate {
    /// Abandons a running test, since a test must never block another operation.
    fileprivate mutating func abandonTest(at now: Timestamp) {
        guard rotation.run?.isTest == true else { return }
        dropTestCopy()
        rotation.abandon("Another call has ended the test.", at: now)
    }

    /// Deletes the version that was copied for a test, unless its labels have been changed in the meantime.
    fileprivate mutating func dropTestCopy() {
        guard let run = rotation.run, run.isTest, let index = record.index(of: run.token),
            record.versions[index].labels == [.pending]
        else { return }
        removedVersions.append(record.versions.remove(at: index))
    }
}
