import LMDB
import RotationClient
import RotationClient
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
        if command == .restoreSecret { _ = try restoreSecret(secret, in: &txn) }
        let record = try requireLiveSecret(secret, in: txn)
        let oldRotation = try store.rotations.rotation(of: record, in: txn)
        var update = RotationUpdate(record: record, rotation: oldRotation)
        var responseVersion = oldRotation.run.flatMap { $0.isTest ? nil : $0.token }
        switch command {
        case .rotate(_, _, .ending(let request)) where request.oldLogin == .ended && oldRotation.owedEnding == nil:
            break
        case .rotate(let function, let rules, let start):
            responseVersion = try applyRotate(&update, by: function, rules, start, in: txn)
            if case .now(_, let unlessInUse) = start { update.rotation.setYieldsToDependants(unlessInUse) }
        case .test(let function, let copy, let login):
            update.abandonTest(at: mutation.at, mutation.level)
            try startTest(&update, by: function, on: copy, in: txn)
            update.rotation.plannedLogin = login
            responseVersion = copy.id
        case .bindLogin(let login, let function): bind(&update.rotation, of: record, to: login, by: function)
        case .beginCheck(let function, let checkedVersion, let login):
            try makeWayForManualCheck(&update.rotation, in: &txn)
            try update.rotation.beginCheck(of: checkedVersion, by: function, with: login, at: mutation.at)
            // After setSecret, the check tries the pending value instead.
            if !update.rotation.hasSetPassword { update.rotation.replaceCheckOfWrite(withTestBy: function) }
        case .checkLogin: try requestLoginCheck(&update.rotation, of: record, in: txn)
        case .resumeDormant(let checksLogin, let prefersOwnFunction):
            try resumeDormant(
                &update.rotation, of: &update.record, checksLogin: checksLogin, prefersOwnFunction: prefersOwnFunction,
                in: &txn)
        case .reschedule: update.rotation.reschedule(at: mutation.latestTime)
        case .checkLoginIfDue: try requestDailyCheck(&update.rotation, in: txn)
        case .cancel: update.rotation.turnOff(byDeletion: false, at: mutation.at, mutation.level)
        case .restoreSecret:
            try resumeAfterRestore(&update.rotation, of: record, in: txn)
            responseVersion = nil
        case .retry:
            guard responseVersion != nil else { throw StoreFailure.rotation(.notInProgress) }
            guard oldRotation.run?.phase != .paused else { throw StoreFailure.rotation(.disabled) }
            update.rotation.resume()
        case .abandon where oldRotation.run == nil && record.unfinishedVersion == nil && oldRotation.owedEnding != nil:
            update.rotation.giveUpEnding()
        case .abandon:
            guard oldRotation.run != nil || record.unfinishedVersion != nil else {
                throw StoreFailure.rotation(.notInProgress)
            }
            update.abandonTest(at: mutation.at, mutation.level)
            update.rotation.abandon("An operator has given it up.", at: mutation.at)
            update.record.detach(.pending)
            responseVersion = nil
        case .withdraw(let token):
            guard let run = oldRotation.run, run.token == token, run.yieldsToDependants, run.phase == .invoked,
                let key = oldRotation.invocation, try cancelIfUnclaimed(key, in: &txn)
            else { return .done }
            update.rotation.withdraw(at: mutation.at)
        case .startIfDue(let token):
            guard let dueTime = oldRotation.dueAt(secret: record.number), dueTime <= mutation.at,
                let function = oldRotation.settings?.function
            else { return .done }
            if let login = oldRotation.login, login.holdsRotation || login.postponedCheckAt == dueTime {
                update.rotation.login?.requestCheck()
            } else if oldRotation.run == nil {
                update.rotation.beginRotation(token, by: function, of: &update.record, at: mutation.at)
                update.rotation.setYieldsToDependants(mutation.level >= .v0_14)
            } else {
                update.rotation.resume()
            }
        }
        try save(update, replacing: record, oldRotation, in: &txn)
        return responseVersion.map { .version(arn(record), $0, stages: []) } ?? .secret(arn(record))
    }

    /// - Returns: The version that the rotation or its test works on.
    private func applyRotate(
        _ update: inout RotationUpdate, by function: String, _ rules: RotationRules?, _ start: RotationCommand.Start,
        in txn: borrowing WriteTransaction
    ) throws -> VersionID? {
        let previousSettings = update.rotation.settings
        update.abandonTest(at: mutation.at, mutation.level)
        let resumesEditedRun = try resumesEditedRun(update, start, in: txn)
        update.rotation.settings = RotationSettings(
            function: function, rules: rules ?? previousSettings?.rules, isEnabled: true,
            boundLogin: previousSettings?.boundLogin, ending: previousSettings?.ending)
        update.rotation.dormancy = nil
        if function != previousSettings?.function {
            update.rotation.login?.requestCheck()
            update.rotation.loginDifference = nil
        }
        if update.rotation.settings?.rules != previousSettings?.rules || previousSettings?.isEnabled != true {
            update.rotation.scheduleNextWindow(after: mutation.at)
        }
        if case .ending(let request) = start {
            let isOwnFunction =
                try store.rotations.loginKind(of: update.rotation, in: txn) == .shared
                && databaseFunctionKind(for: update.rotation, in: txn) == nil
            update.rotation.requestEnding(
                request, hasPendingValue: update.record.unfinishedVersion != nil, isOwnFunction: isOwnFunction,
                at: mutation.at)
            update.rotation.resume()
        } else if let unfinishedToken = update.rotation.run?.token ?? update.record.unfinishedVersion {
            // An unfinished rotation resumes when given its own token or, after a cancellation, any token (behaviour
            // 3.14).
            let isOwnToken = if case .now(unfinishedToken, _) = start { true } else { false }
            guard isOwnToken || previousSettings?.isEnabled == false || resumesEditedRun
            else {
                throw StoreFailure.rotation(.unfinished)
            }
            if update.rotation.run == nil {
                update.rotation.beginRotation(unfinishedToken, by: function, of: &update.record, at: mutation.at)
            }
            update.rotation.resume()
            return unfinishedToken
        }
        switch start {
        case .now(let token, _):
            var loadedRecord = update.record
            try store.secrets.load(token, into: &loadedRecord, in: txn)
            // If the version exists, this is a repeated request whose rotation has already finished.
            if loadedRecord.version(token) == nil {
                update.rotation.beginRotation(token, by: function, of: &update.record, at: mutation.at)
            }
            return token
        case .later(let copy):
            if let copy { try startTest(&update, by: function, on: copy, in: txn) }
            return copy?.id
        case .ending: return update.rotation.run?.token
        }
    }

    /// Whether RotateSecret resumes a run that has outlasted an edit. Any token does so after a new value, since AWS
    /// would have ended the run, and callers expect to rotate again.
    private func resumesEditedRun(
        _ update: RotationUpdate, _ start: RotationCommand.Start, in txn: borrowing WriteTransaction
    ) throws -> Bool {
        guard let run = update.rotation.run else { return false }
        if case .now(let token, _) = start, run.owns(token, at: mutation.level) { return true }
        guard let current = update.record.version(labelled: .current), current.createdAt > run.startedAt else {
            return false
        }
        return try databaseFunctionKind(for: update.rotation, in: txn) != nil
    }

    /// Adds `copy` as the AWSPENDING version, and begins a test of the rotation function on it.
    private func startTest(
        _ update: inout RotationUpdate, by function: String, on copy: NewVersion, in txn: borrowing WriteTransaction
    ) throws {
        guard update.rotation.run == nil, update.record.unfinishedVersion == nil else {
            throw StoreFailure.rotation(.unfinished)
        }
        update.removedVersions += try evictOldVersions(in: &update.record, in: txn)
        try update.record.add(copy, stages: [.pending], valueNumber: nextValueNumber, at: mutation.at, mutation.level)
        update.addedVersion = copy
        update.rotation.plannedLogin = nil
        update.rotation.beginTest(copy.id, by: function, at: mutation.at)
        update.rotation.replaceCheckOfWrite(withTestBy: function)
    }

    /// Handles the result of a step. The step's invocation has already been removed.
    mutating func handleStepResult(
        of secret: SecretReference, _ key: InvocationKey, with result: InvocationResult, in txn: inout WriteTransaction
    ) throws {
        guard var record = try find(secret, in: txn) else { return }
        try attachAnnexes(to: &record, in: txn)
        let oldRotation = try store.rotations.rotation(of: record, in: txn)
        var update = RotationUpdate(record: record, rotation: oldRotation)
        if let check = oldRotation.check, check.invocation == key {
            if check.isLoginCheck {
                update.rotation.endLoginCheck(with: result, isOutdated: oldRotation.isOutdated(check), at: mutation.at)
            } else {
                update.rotation.endCheck(with: result, at: mutation.at)
                update.rotation.recordManualTest(result, by: check.function, at: mutation.at)
            }
        } else {
            guard oldRotation.invocation == key else { return }
            if oldRotation.run?.phase == .invoked { update.dropTestCopy() }
            update.rotation.handleResult(
                result, functionKind: try databaseFunctionKind(for: oldRotation, in: txn), at: mutation.at,
                mutation.level)
        }
        if oldRotation.triesCurrentLogin(in: key),
            try store.rotations.watchesLogin(of: oldRotation, at: mutation.level, in: txn)
        {
            if result.report.isCurrentLoginRefused {
                update.rotation.recordRefusedLogin(of: record.reference, at: mutation.at)
            }
            if mutation.level >= .v0_14 {
                let isCheck = oldRotation.check?.invocation == key || oldRotation.run?.isTest == true
                update.rotation.recordEvidence(
                    result, of: isCheck ? nil : oldRotation.run?.step, secret: record.number, at: mutation.at)
            }
        }
        updateBinding(of: &update.rotation, with: result, of: key, oldRotation, record)
        try save(update, replacing: record, oldRotation, in: &txn)
    }

    // MARK: Other commands

    /// Updates a secret's rotation. Called for every change to a secret.
    mutating func updateRotationAfterChange(_ record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let oldRotation = try store.rotations.rotation(of: record.number, in: txn) else { return }
        guard try store.secrets.primaryRegion(of: record, in: txn) == nil else { return }
        var newRotation = oldRotation
        newRotation.handleSecretChange(
            record, functionKind: try databaseFunctionKind(for: oldRotation, in: txn), at: mutation.at, mutation.level)
        if newRotation.currentVersion != oldRotation.currentVersion,
            !oldRotation.isFinishing(with: newRotation.currentVersion, at: mutation.level),
            try store.rotations.watchesLogin(of: newRotation, at: mutation.level, in: txn)
        {
            newRotation.recordWrite(to: record.reference, replacing: oldRotation.currentVersion, at: mutation.at)
        }
        try save(newRotation, of: record, replacing: oldRotation, in: &txn)
    }

    /// Whether the command removes AWSPENDING from a version that has no value yet. Such a version exists only in the
    /// rotation state.
    mutating func removesEmptyVersion(_ command: UpdateSecretVersionStage, in txn: borrowing WriteTransaction) throws
        -> Bool
    {
        guard command.stage == .pending, command.moveTo == nil, let record = try find(command.secret, in: txn),
            let run = try store.rotations.rotation(of: record.number, in: txn)?.run
        else { return false }
        return !run.hasValue && run.token == command.removeFrom
    }

    mutating func removeRotation(of record: SecretRecord, in txn: inout WriteTransaction) throws {
        guard let oldRotation = try store.rotations.rotation(of: record.number, in: txn) else { return }
        if let key = oldRotation.invocation ?? oldRotation.check?.invocation { try cancelIfUnclaimed(key, in: &txn) }
        try moveAlarm(.rotation(record), from: oldRotation.dueAt(secret: record.number), to: nil, in: &txn)
        try delete(SecretRotation.key(record.number), in: &txn)
    }

    // MARK: Rows

    private mutating func save(
        _ update: RotationUpdate, replacing record: SecretRecord, _ oldRotation: SecretRotation,
        in txn: inout WriteTransaction
    ) throws {
        if let copy = update.addedVersion { try store(copy, at: takeValueNumber(), in: &txn) }
        for version in update.removedVersions { try remove(version, in: &txn) }
        try save(update.rotation, of: record, replacing: oldRotation, in: &txn)
        guard update.record != record || RotationSummary(update.rotation) != RotationSummary(oldRotation) else {
            return
        }
        var updatedRecord = update.record
        updatedRecord.touch(by: mutation)
        try save(&updatedRecord, replacing: SecretSortKeys(record), in: &txn)
    }

    /// Stores a rotation, and updates its invocation and its alarm to match.
    mutating func save(
        _ rotation: SecretRotation, of record: SecretRecord, replacing oldRotation: SecretRotation,
        in txn: inout WriteTransaction
    ) throws {
        guard rotation != oldRotation else { return }
        var newRotation = rotation
        if let key = newRotation.invocation, newRotation.run?.phase != .invoked, try cancelIfUnclaimed(key, in: &txn) {
            newRotation.invocation = nil
        }
        if mutation.level >= .v0_9 { newRotation.retainEssentialEvents(of: oldRotation, mutation.level) }
        try advanceCheck(&newRotation, of: record, in: &txn)
        newRotation.dropPlannedLoginAfterTest()
        try advanceLoginCheck(&newRotation, of: record, in: &txn)
        auditRotationEvents(of: newRotation, since: oldRotation, record)
        if newRotation.invocation == nil, newRotation.check?.invocation == nil, let run = newRotation.run,
            run.phase == .ready
        {
            // Later steps keep the queue position of the first step, so that a database is not left waiting with a new
            // password while a thousand other rotations start.
            let key = InvocationKey(
                account: record.account, function: FunctionKey.name(in: run.function),
                number: oldRotation.invocation?.number ?? index)
            let deadline = run.isTest ? invocationWaitDeadline : nil
            try add(
                Invocation(
                    key: key, purpose: .rotationStep(run.step, of: record.reference, run.token, isTest: run.isTest),
                    deadline: deadline), in: &txn)
            newRotation.invocation = key
            newRotation.run?.phase = .invoked
        }
        try moveAlarm(
            .rotation(record), from: oldRotation.dueAt(secret: record.number),
            to: newRotation.dueAt(secret: record.number), in: &txn)
        try put(newRotation, at: SecretRotation.key(record.number), in: &txn)
    }

    /// Records the new events in the audit trail, under AWS's event names. A function's error text is omitted, since it
    /// could contain secrets.
    private mutating func auditRotationEvents(
        of rotation: SecretRotation, since oldRotation: SecretRotation, _ record: SecretRecord
    ) {
        for event in rotation.events.reversed().prefix(while: { $0 != oldRotation.events.last }).reversed() {
            let action: RotationAuditAction
            switch event.kind {
            case .started: action = .rotationStarted
            case .succeeded: action = .rotationSucceeded
            case .stepFailed: action = .rotationFailed
            case .abandoned: action = .rotationAbandoned
            case .testStarted: action = .testRotationStarted
            case .testSucceeded: action = .testRotationSucceeded
            case .testFailed: action = .testRotationFailed
            case .stepDone, .paused: continue
            }
            let hasFailed = event.kind == .stepFailed || event.kind == .testFailed
            let function = (event.kind == .testFailed ? oldRotation.check?.function : nil) ?? oldRotation.run?.function
            let error = hasFailed ? "Error when executing lambda \(function ?? "") during \(event.step) step" : nil
            auditSecretEvent(action, on: arn(record), ["VersionId": event.token.rawValue], error: error)
        }
    }

    /// Invokes the function for a pending check once no attempt is in progress. An unclaimed check is cancelled when
    /// its rotation ends.
    private mutating func advanceCheck(
        _ rotation: inout SecretRotation, of record: SecretRecord, in txn: inout WriteTransaction
    ) throws {
        guard let check = rotation.check, !check.isLoginCheck else { return }
        guard let run = rotation.run, run.token == check.token else {
            if let key = check.invocation, try !cancelIfUnclaimed(key, in: &txn) { return }
            return rotation.endCheck(
                with: InvocationResult(isError: true, text: "The rotation has ended meanwhile. Check again."),
                at: mutation.at)
        }
        guard check.invocation == nil, rotation.invocation == nil, !run.isAttemptInProgress else { return }
        let key = InvocationKey(account: record.account, function: FunctionKey.name(in: check.function), number: index)
        let purpose = Invocation.Purpose.rotationStep(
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
    fileprivate mutating func abandonTest(at now: Timestamp, _ level: FeatureLevel) {
        guard rotation.run?.isTest == true else { return }
        dropTestCopy()
        rotation.abandon(
            StepReport.displacedMessage, report: level >= .v0_14 ? StepReport(failedStage: .displaced) : nil, at: now)
    }

    /// Deletes the version that was copied for a test, unless its labels have been changed in the meantime.
    fileprivate mutating func dropTestCopy() {
        guard let run = rotation.run, run.isTest, let index = record.index(of: run.token),
            record.versions[index].labels == [.pending]
        else { return }
        removedVersions.append(record.versions.remove(at: index))
    }
}
