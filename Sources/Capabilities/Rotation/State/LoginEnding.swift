package import ByteCodec
internal import Secrets
package import State

/// The cluster's duty to rotate a secret until a leaked login no longer works. It stays afterwards, as the evidence
/// that a waiting caller needs. Since level `.v0_14`.
package struct LoginEnding: Equatable, Sendable {
    /// What the newest login that must end has become. The case names are sent in API responses.
    package enum Stage: UInt8, CaseIterable, Sendable {
        case givenUp, ended, previous, current, pending
    }

    package struct Request: Equatable, Sendable {
        /// Nil for every login that works now. `ended` adds no login, and so changes only an open request.
        var oldLogin: Stage?
        var isForced: Bool
        var leavers: [String]

        package init(oldLogin: Stage? = nil, isForced: Bool = false, leavers: [String] = []) {
            (self.oldLogin, self.isForced) = (oldLogin, isForced)
            self.leavers = leavers.filter { $0.utf8.count <= leaverBytesMax }.suffix(leaverCountMax)
        }
    }

    package static let upgradeAdvice =
        "Until the upgrade of all nodes is finished, no rotation can wait for applications. Run 'conclave secret rotate' "
        + "without --end-previous, and again once they have the new login."
    package static let leaverCountMax = 20
    fileprivate static let leaverBytesMax = 1_024

    package var oldLogin: Stage
    /// The time of the latest request that has named a login.
    package var requestedAt: Timestamp
    /// Whether the rotations wait for no dependant.
    package var isForced = false
    /// The session names of the people who know the login. Copies that they wrote delay nothing.
    package var leavers: [String] = []
    /// Whether a user's own function is taken to leave the previous login working, as AWS's alternating ones do.
    var assumesAlternation = false

    package var isOwed: Bool { oldLogin != .ended && oldLogin != .givenUp }
}

extension SecretRotation {
    /// Nil unless a rotation is still owed.
    package var owedEnding: LoginEnding? { settings?.ending.flatMap { $0.isOwed ? $0 : nil } }

    /// Merges the request into an open one, which then covers the newer of their logins.
    mutating func requestEnding(
        _ request: LoginEnding.Request, hasPendingValue: Bool, isOwnFunction: Bool, at now: Timestamp
    ) {
        var stage = request.oldLogin ?? .current
        if stage == .current, hasPendingValue { stage = .pending }
        var ending = owedEnding ?? LoginEnding(oldLogin: stage, requestedAt: now)
        if stage.rawValue > ending.oldLogin.rawValue { (ending.oldLogin, ending.isForced) = (stage, false) }
        if stage != .ended { ending.requestedAt = max(now, ending.requestedAt) }
        if request.isForced { ending.isForced = true }
        if request.oldLogin == nil, isOwnFunction { ending.assumesAlternation = true }
        ending.leavers = (ending.leavers.filter { !request.leavers.contains($0) } + request.leavers).suffix(
            LoginEnding.leaverCountMax)
        settings?.ending = ending
        endingDueAt = now
    }

    /// Counts a rotation that has succeeded, whoever has started it. A label that was moved by hand changes no password.
    mutating func advanceEnding(after run: RotationRun, functionKind: DatabaseFunctionKind?) {
        guard let ending = owedEnding, run.step == .finishSecret else { return }
        endingDueAt = nil
        // The kind is that of the secret's function, which may have been replaced during the attempt.
        let keepsPrevious =
            functionKind == .addsLogin || ending.assumesAlternation || run.function != settings?.function
        settings?.ending?.oldLogin =
            switch ending.oldLogin {
            case .pending: .current
            case .current: keepsPrevious ? .previous : .ended
            // A function for one user never changes the other user's password.
            default: functionKind == .replacesPassword ? .givenUp : .ended
            }
    }

    /// Starts over unless the function has made the version current. Any other write may have brought the old login
    /// back, and `apply` cannot compare values.
    mutating func restartEndingAfterWrite() {
        guard owedEnding?.oldLogin == .previous else { return }
        if let run, run.owns(currentVersion, at: .v0_14), run.isAttemptInProgress || run.step == .finishSecret {
            return
        }
        settings?.ending?.oldLogin = .current
    }

    mutating func giveUpEnding() {
        guard owedEnding != nil else { return }
        settings?.ending?.oldLogin = .givenUp
        endingDueAt = nil
    }
}

extension LoginEnding: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            oldLogin: try reader.enumCase(), requestedAt: try reader.read(), isForced: try reader.flag(),
            leavers: try reader.texts(max: Self.leaverCountMax, bytesMax: Self.leaverBytesMax),
            assumesAlternation: try reader.flag())
    }

    package func write(to bytes: inout some ByteWriter) {
        bytes.write(oldLogin.rawValue)
        bytes.write(requestedAt)
        bytes.write(isForced)
        bytes.write(list: leavers) { $0.write($1) }
        bytes.write(assumesAlternation)
    }
}

extension LoginEnding.Request: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            oldLogin: try reader.flag() ? try reader.enumCase() as LoginEnding.Stage : nil, isForced: try reader.flag(),
            leavers: try reader.texts(max: LoginEnding.leaverCountMax, bytesMax: LoginEnding.leaverBytesMax))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(optional: oldLogin) { $0.write($1.rawValue) }
        bytes.write(isForced)
        bytes.write(list: leavers)
    }
}
