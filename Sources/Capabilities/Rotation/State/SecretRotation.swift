import Crypto
import Keyring
package import RotationClient
package import Secrets
package import State

/// The settings stored by RotateSecret.
package struct RotationSettings: Equatable, Sendable {
    /// The ARN of a function in the secret's account, exactly as the caller gave it.
    package var function: String
    package var rules: RotationRules?
    package var isEnabled: Bool
    /// The only login that a built-in function for shared logins may use. Nil until BindLogin or the first working
    /// login sets it, and always below level `.v0_14`. It outlasts every other change of the settings.
    package var boundLogin: BoundLogin?
    /// Whether the secret's deletion has turned the rotation off, and nobody has turned it on or off since. Since
    /// level `.v0_14`.
    package var isOffByDeletion = false
    /// The latest request to end a login. It outlasts every other change of the settings, also turning rotation off.
    package var ending: LoginEnding?

    package var schedule: RotationSchedule? { rules.flatMap { try? RotationSchedule($0) } }
}

/// The steps that a rotation function performs, in order.
package enum RotationStep: UInt8, Sendable {
    case createSecret, setSecret, testSecret, finishSecret
}

/// A rotation that has started and not yet ended.
package struct RotationRun: Equatable, Sendable {
    package enum Phase: Equatable, Sendable {
        /// The function is invoked as soon as any earlier invocation for this secret has finished.
        case ready
        case invoked
        /// A step has failed. The next attempt starts at the given time.
        case backingOff(until: Timestamp)
        /// Rotation was disabled.
        case paused
    }

    /// The ID of the version that the rotation creates.
    package var token: VersionID
    /// The function's ARN.
    package var function: String
    /// A test runs only `testSecret`, once, on a temporary copy of the current value.
    package var isTest: Bool
    package var startedAt: Timestamp
    package var step: RotationStep
    package var phase = Phase.ready
    package var failureCount: UInt32 = 0
    /// Whether the new version is stored. Until then, clients see it listed with AWSPENDING but without a value.
    var hasValue: Bool { didSet { if hasValue { yieldsToDependants = false } } }
    /// Whether the run is withdrawn if a dependant of the login appears while it waits for a runner or a retry. Never
    /// with ``hasValue``, since finishing may then be what repairs a lockout. Since level `.v0_14`.
    var yieldsToDependants = false
}

/// An entry in a secret's rotation history.
package struct RotationEvent: Equatable, Sendable {
    /// The case names are sent in API responses, so they must keep their spelling.
    package enum Kind: UInt8, Sendable {
        case started, stepDone, stepFailed, succeeded, abandoned, paused, testStarted, testSucceeded, testFailed
    }

    package var at: Timestamp
    package var kind: Kind
    /// The ID of the version that the event's rotation or test is about.
    package var token: VersionID
    package var step: RotationStep
    package var detail: String
    /// Nil below level `.v0_14`, and for a step by a runner of release 0.13.0.
    var storedReport: StepReport?

    package var report: StepReport {
        storedReport ?? StepReport(parsing: detail, isError: kind != .stepDone && kind != .testSucceeded)
    }
}

/// The complete rotation state of one secret. It has its own row, which exists only for secrets that were ever rotated
/// or tested.
///
/// This is a plain value without I/O. Its transitions are in `SecretRotation+Rules.swift`.
package struct SecretRotation: Equatable, Sendable {
    package var settings: RotationSettings?
    package var lastRotatedAt: Timestamp?
    /// The window of the next scheduled rotation. It is kept until a rotation succeeds, so it may be in the past.
    package var window: ClosedRange<Timestamp>?
    package var run: RotationRun?
    /// The invocation that is queued or running for this secret. There is at most one: if it belongs to a run that has
    /// ended, the next run waits for it.
    package var invocation: InvocationKey?
    /// The version that had AWSCURRENT when the secret was last observed.
    var currentVersion: VersionID?
    /// The most recent events, oldest first. Holds at most ``StateLimits/rotationEventsMax``.
    package var events: [RotationEvent] = []
    package var check: RotationCheck?
    /// Nil unless the current value's login is in doubt.
    package var login: LoginStatus?
    /// Nil until a shared login has been tried at level `.v0_14`.
    var evidence: LoginEvidence?
    /// Nil unless a takeover has disabled the rotation.
    var dormancy: Dormancy?
    /// The login that a plan's test uses in place of the bound one. Nil unless that test is under way.
    var plannedLogin: BoundLogin?
    var loginDifference: LoginDifference?
    /// When the next rotation of ``owedEnding`` may start. Nil while rotation is off, and in a replica.
    var endingDueAt: Timestamp?

    /// When the leader must next start a rotation, a retry or a login check for this secret.
    package func dueAt(secret secretNumber: UInt64) -> Timestamp? {
        let nextTry = nextTryAt(secret: secretNumber)
        guard let checkTime = login?.postponedCheckAt else { return nextTry }
        return min(checkTime, nextTry ?? checkTime)
    }

    /// When the next rotation or retry starts, or the login check that holds them.
    ///
    /// Secrets with the same schedule are spread over the first half of their window, which leaves the second half for
    /// retries.
    func nextTryAt(secret secretNumber: UInt64) -> Timestamp? {
        if let login, login.holdsRotation { return login.retryAt }
        if let run { return if case .backingOff(let end) = run.phase { end } else { nil } }
        if let endingDueAt { return endingDueAt }
        guard let window else { return nil }
        let windowMilliseconds = window.upperBound.millisecondsSince1970 - window.lowerBound.millisecondsSince1970
        return window.lowerBound.adding(
            milliseconds: Self.offset(ofSecret: secretNumber, within: windowMilliseconds / 2))
    }

    /// Spreads secrets over a period. Multiples of the golden ratio are evenly distributed, however many there are.
    static func offset(ofSecret number: UInt64, within milliseconds: Int64) -> Int64 {
        Int64((number &* 0x9E37_79B9_7F4A_7C15).multipliedFullWidth(by: UInt64(milliseconds)).high)
    }
}

/// The part of a rotation's state that clients see. Queries attach it to the secret's record.
package final class RotationSummary: SecretAnnex {
    package let settings: RotationSettings?
    package let lastRotatedAt: Timestamp?
    package let nextRotationAt: Timestamp?
    package let isTestInProgress: Bool
    let isDormant: Bool
    /// Clients do not see this, but its change must reach the secret's replicas.
    private let isOffAndLockedOut: Bool
    /// The version that has AWSPENDING and no value yet.
    package let emptyVersion: SecretVersion?

    package init(_ rotation: SecretRotation) {
        settings = rotation.settings
        lastRotatedAt = rotation.lastRotatedAt
        nextRotationAt = rotation.window?.upperBound
        isTestInProgress = rotation.run?.isTest == true
        isDormant = rotation.isDormant
        isOffAndLockedOut = rotation.isOffAndLockedOut
        emptyVersion = rotation.run.flatMap { run in
            if run.hasValue { return nil }
            return SecretVersion(
                id: run.token, createdAt: run.startedAt, labels: [.pending], kind: .binary,
                fingerprint: SHA256.hash(RawSpan()), valueNumber: 0)
        }
    }

    package var readOnlyReason: (region: String, refusal: StoreFailure)? { nil }

    package static func == (a: RotationSummary, b: RotationSummary) -> Bool {
        (a.settings, a.lastRotatedAt, a.nextRotationAt, a.emptyVersion, a.isDormant, a.isOffAndLockedOut) == (
            b.settings, b.lastRotatedAt, b.nextRotationAt, b.emptyVersion, b.isDormant, b.isOffAndLockedOut
        )
    }
}

extension SecretRecord {
    /// Nil if the secret was never rotated or tested, or if the query did not attach the summary.
    package var rotation: RotationSummary? {
        get { annexes[RotationSummary.self] }
        set { annexes[RotationSummary.self] = newValue }
    }

    /// ``versions``, plus the pending version for which a rotation has not stored a value yet.
    package var visibleVersions: [SecretVersion] { rotation?.emptyVersion.map { versions + [$0] } ?? versions }
}
