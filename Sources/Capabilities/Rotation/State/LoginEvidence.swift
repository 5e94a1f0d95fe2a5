internal import Access
package import ByteCodec
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

/// When a shared login last worked, and when the cluster checks it next. Since level `.v0_14`. A rotation without this
/// is due for a check at once.
package struct LoginEvidence: Equatable, Sendable {
    private static let hourMilliseconds: Int64 = 3_600_000
    private static let dayMilliseconds = 24 * hourMilliseconds
    /// The wait after a check without a verdict. It does not divide a day, so retries miss a nightly maintenance.
    static let retryMilliseconds = 5 * hourMilliseconds
    /// No right clock plans a check further ahead.
    static let waitMillisecondsMax = dayMilliseconds + 2 * hourMilliseconds

    /// When a check, or a rotation's `testSecret`, last passed.
    var passedAt: Timestamp?
    /// When the first check after ``passedAt`` was asked for, or failed. Nil while rotation is off.
    var unprovenSince: Timestamp?
    var nextCheckAt: Timestamp
    /// Whether a daily check is waiting or running.
    var isCheckPending = false

    /// From when a finding reports the login: two days after the last pass. A cluster that was stopped for that long
    /// first gets an hour for its check.
    var overdueAt: Timestamp? {
        unprovenSince.map { max((passedAt ?? $0).adding(days: 2), $0.adding(milliseconds: Self.hourMilliseconds)) }
    }

    func isCheckDue(at now: Timestamp) -> Bool {
        !isCheckPending && (nextCheckAt <= now || nextCheckAt > now.adding(milliseconds: Self.waitMillisecondsMax))
    }

    /// Returns the secret's own time of day, at least an hour after `now`.
    fileprivate static func dailyTime(ofSecret number: UInt64, after now: Timestamp) -> Timestamp {
        let earliest = now.adding(milliseconds: hourMilliseconds)
        let timeOfDay = SecretRotation.offset(ofSecret: number, within: dayMilliseconds)
        let wait = (timeOfDay - earliest.millisecondsSince1970 % dayMilliseconds + dayMilliseconds) % dayMilliseconds
        return earliest.adding(milliseconds: wait)
    }
}

extension SecretRotation {
    /// Whether only a daily check would notice a broken login. In every other state of an enabled rotation, a step
    /// or a finding speaks for it, and a refused login must not be tried again.
    var reliesOnDailyCheck: Bool {
        settings?.isEnabled == true && run?.isTest != false && failingSince == nil && !isLockedOut
            && login?.holdsRotation != true
    }

    /// Whether the database is known to refuse the current login.
    var isLockedOut: Bool { login?.lockedOutSince != nil }

    /// Takes the result of a step or a check that has tried the current login.
    ///
    /// - Parameter step: Nil for a check.
    mutating func recordEvidence(_ result: InvocationResult, of step: RotationStep?, secret: UInt64, at now: Timestamp)
    {
        guard result.isError || step ?? .testSecret == .testSecret else { return }
        let tomorrow = LoginEvidence.dailyTime(ofSecret: secret, after: now)
        if !result.isError, step != nil || !result.report.workingLogins.contains(.pending) {
            evidence = LoginEvidence(passedAt: now, nextCheckAt: tomorrow)
        } else if settings?.isEnabled == true {
            evidence = LoginEvidence(
                passedAt: evidence?.passedAt, unprovenSince: min(evidence?.unprovenSince ?? now, now),
                nextCheckAt: result.report.hasFailedLogin
                    ? tomorrow : now.adding(milliseconds: LoginEvidence.retryMilliseconds))
        }
    }

    /// Whether the daily check's result would add nothing to the history, and so to the trail and its notifications:
    /// it changes nothing, is outdated, or a test or a rotation has begun since.
    func isRoutine(dailyResult result: InvocationResult, isOutdated: Bool) -> Bool {
        guard evidence?.isCheckPending == true, login?.awaitsCheck != true, login?.isAfterRecovery != true else {
            return false
        }
        guard run == nil, !isOutdated else { return true }
        guard let last = events.last, last.kind == .testFailed else {
            return !result.isError && unfinishedPasswordEvent == nil
        }
        return result.isError && result.text.hasPrefix(last.detail)
    }
}

extension Transition {
    /// Applies ``RotationCommand/checkLoginIfDue``.
    func requestDailyCheck(_ rotation: inout SecretRotation, in txn: borrowing WriteTransaction) throws {
        let now = mutation.at
        guard mutation.level >= .v0_14, rotation.reliesOnDailyCheck, rotation.run == nil,
            rotation.evidence?.isCheckDue(at: now) != false
        else { return }
        guard try store.rotations.isCheckedDaily(rotation, in: txn) else {
            rotation.evidence = nil
            return
        }
        let old = rotation.evidence
        rotation.evidence = LoginEvidence(
            passedAt: old?.passedAt.map { min($0, now) }, unprovenSince: min(old?.unprovenSince ?? now, now),
            nextCheckAt: now.adding(milliseconds: LoginEvidence.retryMilliseconds), isCheckPending: true)
    }

    /// Queues a daily check after all rotations and all checks that somebody waits for.
    var dailyCheckNumber: UInt64 { index | Session.RunnerClaim.dailyCheckBit }
}

extension InvocationKey {
    var isDailyCheck: Bool { Session.RunnerClaim.isDailyCheck(number: number) }
}

extension RotationQueries {
    /// Also true if the function of a shared login is gone, so that its checks do not end unnoticed.
    func isCheckedDaily(_ rotation: SecretRotation, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        if try rotatesSharedLogin(rotation, in: txn) { return true }
        guard rotation.evidence != nil, let source = rotation.functionSource else { return false }
        return try function(of: source, in: txn) == nil
    }
}

extension LoginEvidence: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            passedAt: try reader.read(), unprovenSince: try reader.read(), nextCheckAt: try reader.read(),
            isCheckPending: try reader.flag())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(passedAt)
        bytes.write(unprovenSince)
        bytes.write(nextCheckAt)
        bytes.write(isCheckPending)
    }
}
