package import ByteCodec
import RotationClient
import Secrets
package import State

private let rowFormat: UInt8 = 1
/// The row format while a check exists. The check is encoded after the events.
private let rowFormatWithCheck: UInt8 = 2
/// The row format while a login status or a login check exists. An optional check and an optional status follow the
/// events.
private let rowFormatWithLogin: UInt8 = 3
/// The row format of a dormant rotation: format 3, followed by the ``Dormancy``.
private let rowFormatDormant: UInt8 = 4
/// The row format while any field of level `.v0_14` is set: format 3, an optional ``Dormancy``, and those fields.
private let rowFormatExtended: UInt8 = 5
/// Replaces the flag `isEnabled` in the ``ReplicatedRotation`` of a dormant rotation.
private let dormantMarker: UInt8 = 2
/// Added to the flag `isEnabled`, or to ``dormantMarker``, if a ``BoundLogin`` follows.
private let boundLoginMarker: UInt8 = 0x80
/// Added to the same byte for ``RotationSettings/isOffByDeletion``.
private let offByDeletionMarker: UInt8 = 0x40
/// Added to the same byte for ``ReplicatedRotation/isOffAndLockedOut``.
private let lockedOutMarker: UInt8 = 0x20
/// Added to the same byte if a ``LoginEnding`` follows.
private let endingMarker: UInt8 = 0x10
/// Precedes the verdict of a ``LoginStatus`` that ends with the properties of level `.v0_13`.
private let extendedLoginMarker: UInt8 = 0x80

extension RotationCommand: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1:
            self = .rotate(
                function: try reader.functionNameOrARN(), try reader.read(),
                try reader.flag()
                    ? .now(token: try reader.read()) : .later(copy: try reader.flag() ? try reader.newVersion() : nil))
        case 2: self = .test(function: try reader.functionNameOrARN(), copy: try reader.newVersion())
        case 3: self = .cancel
        case 4: self = .retry
        case 5: self = .abandon
        case 6: self = .startIfDue(token: try reader.read())
        case 7: self = .beginCheck(function: try reader.functionNameOrARN(), version: try reader.read())
        case 8: self = .checkLogin
        case 9: self = .resumeDormant(checksLogin: try reader.flag(), prefersOwnFunction: try reader.flag())
        case 10: self = .reschedule
        case 11: self = .bindLogin(try reader.read(), function: try reader.functionNameOrARN())
        case 12:
            self = .test(
                function: try reader.functionNameOrARN(), copy: try reader.newVersion(),
                login: try reader.read(BoundLogin.self))
        case 13:
            self = .beginCheck(
                function: try reader.functionNameOrARN(), version: try reader.read(),
                login: try reader.read(BoundLogin.self))
        case 14: self = .checkLoginIfDue
        case 15: self = .restoreSecret
        case 16: self = .rotate(function: try reader.functionNameOrARN(), try reader.read(), .ending(try reader.read()))
        case 17:
            self = .rotate(
                function: try reader.functionNameOrARN(), try reader.read(),
                .now(token: try reader.read(), unlessInUse: true))
        case 18: self = .withdraw(token: try reader.read())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .rotate(let function, let rules, let start):
            switch start {
            case .ending: bytes.write(UInt8(16))
            case .now(_, true): bytes.write(UInt8(17))
            case .now, .later: bytes.write(UInt8(1))
            }
            bytes.write(function)
            bytes.write(rules)
            switch start {
            case .now(let token, let unlessInUse):
                if !unlessInUse { bytes.write(true) }
                bytes.write(token)
            case .ending(let request): bytes.write(request)
            case .later(let copy):
                bytes.write(false)
                bytes.write(optional: copy) { $0.write($1) }
            }
        case .test(let function, let copy, let login):
            bytes.write(UInt8(login == nil ? 2 : 12))
            bytes.write(function)
            bytes.write(copy)
            login?.write(to: &bytes)
        case .cancel: bytes.write(UInt8(3))
        case .retry: bytes.write(UInt8(4))
        case .abandon: bytes.write(UInt8(5))
        case .startIfDue(let token):
            bytes.write(UInt8(6))
            bytes.write(token)
        case .beginCheck(let function, let version, let login):
            bytes.write(UInt8(login == nil ? 7 : 13))
            bytes.write(function)
            bytes.write(version)
            login?.write(to: &bytes)
        case .bindLogin(let login, let function):
            bytes.write(UInt8(11))
            bytes.write(login)
            bytes.write(function)
        case .reschedule: bytes.write(UInt8(10))
        case .checkLogin: bytes.write(UInt8(8))
        case .checkLoginIfDue: bytes.write(UInt8(14))
        case .restoreSecret: bytes.write(UInt8(15))
        case .withdraw(let token):
            bytes.write(UInt8(18))
            bytes.write(token)
        case .resumeDormant(let checksLogin, let prefersOwnFunction):
            bytes.write(UInt8(9))
            bytes.write(checksLogin)
            bytes.write(prefersOwnFunction)
        }
    }
}

extension SecretRotation: StateRow {
    package static let table = TableDescription.rotations
    static func key(_ secretNumber: UInt64) -> RowKey<Self> { makeKey { $0.write(secretNumber) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard (rowFormat...rowFormatExtended).contains(format) else { throw .unknownValue }
        settings = try reader.read()
        lastRotatedAt = try reader.read()
        if try reader.flag() {
            let (first, last) = (try reader.timestamp(), try reader.timestamp())
            guard first <= last else { throw .unknownValue }
            window = first...last
        }
        run = try reader.read()
        invocation = try reader.read()
        currentVersion = try reader.read()
        events = try reader.list(max: StateLimits.rotationEventsMax) { reader throws(DecodingFailure) in
            try reader.read(RotationEvent.self)
        }
        if format == rowFormatWithCheck { check = try reader.read(RotationCheck.self) }
        guard format >= rowFormatWithLogin else { return }
        check = try reader.read()
        if check != nil { check?.isLoginCheck = try reader.flag() }
        login = try reader.read()
        if try format == rowFormatExtended ? reader.flag() : format == rowFormatDormant {
            dormancy = Dormancy(
                account: try reader.read(), secret: try reader.read(), role: try reader.enumCase(),
                since: try reader.read())
        }
        if format == rowFormatExtended { try readExtendedFields(from: &reader) }
    }

    /// Whether a field of level `.v0_14` differs from its default. `apply` sets none below that level.
    private var hasExtendedFields: Bool {
        plannedLogin != nil || loginDifference != nil || evidence != nil || endingDueAt != nil
    }

    private mutating func readExtendedFields(from reader: inout ByteReader) throws(DecodingFailure) {
        plannedLogin = try reader.read()
        loginDifference = try reader.read()
        evidence = try reader.read()
        endingDueAt = try reader.read()
    }

    private func writeExtendedFields(to bytes: inout [UInt8]) {
        bytes.write(plannedLogin)
        bytes.write(loginDifference)
        bytes.write(evidence)
        bytes.write(endingDueAt)
    }

    package func write(to bytes: inout [UInt8]) {
        let hasLogin = login != nil || check?.isLoginCheck == true
        let format =
            if hasExtendedFields { rowFormatExtended } else if dormancy != nil { rowFormatDormant } else if hasLogin {
                rowFormatWithLogin
            } else if check != nil { rowFormatWithCheck } else { rowFormat }
        bytes.write(format)
        bytes.write(settings)
        bytes.write(lastRotatedAt)
        bytes.write(optional: window) {
            $0.write($1.lowerBound)
            $0.write($1.upperBound)
        }
        bytes.write(run)
        bytes.write(invocation)
        bytes.write(currentVersion)
        bytes.write(list: events) { $0.write($1) }
        if format >= rowFormatWithLogin {
            bytes.write(check)
            if let check { bytes.write(check.isLoginCheck) }
            bytes.write(login)
        } else if let check {
            bytes.write(check)
        }
        if format == rowFormatExtended { bytes.write(dormancy != nil) }
        if let dormancy {
            bytes.write(dormancy.account)
            bytes.write(dormancy.secret)
            bytes.write(dormancy.role.rawValue)
            bytes.write(dormancy.since)
        }
        if format == rowFormatExtended { writeExtendedFields(to: &bytes) }
    }
}

extension LoginStatus: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(secret: try reader.read(), since: try reader.read())
        let first = try reader.number(UInt8.self)
        let isExtended = first == extendedLoginMarker
        guard let verdict = Verdict(rawValue: isExtended ? try reader.number(UInt8.self) : first) else {
            throw .unknownValue
        }
        self.verdict = verdict
        isCheckPending = try reader.flag()
        retryAt = try reader.read()
        guard isExtended else { return }
        isAfterRecovery = try reader.flag()
        lockedOutSince = try reader.read()
        versionBeforeWrite = try reader.read()
        failedLoginCount = try reader.number()
    }

    package func write(to bytes: inout [UInt8]) {
        let isExtended = !isAfterRecovery || lockedOutSince != nil
        bytes.write(secret)
        bytes.write(since)
        if isExtended { bytes.write(extendedLoginMarker) }
        bytes.write(verdict.rawValue)
        bytes.write(isCheckPending)
        bytes.write(retryAt)
        guard isExtended else { return }
        bytes.write(isAfterRecovery)
        bytes.write(lockedOutSince)
        bytes.write(versionBeforeWrite)
        bytes.write(failedLoginCount)
    }
}

/// Omits ``isLoginCheck``, which only some formats of the row have.
extension RotationCheck: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            function: try reader.functionNameOrARN(), token: try reader.read(), version: try reader.read(),
            invocation: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(function)
        bytes.write(token)
        bytes.write(version)
        bytes.write(invocation)
    }
}

extension ReplicatedRotation: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let (settings, isDormant, isLockedOut) = try RotationSettings.read(from: &reader)
        self.init(
            settings: settings, lastRotatedAt: try reader.read(), isDormant: isDormant, isOffAndLockedOut: isLockedOut)
    }

    package func write(to bytes: inout some ByteWriter) {
        settings.write(to: &bytes, isDormant: isDormant, isLockedOut: isOffAndLockedOut)
        bytes.write(optional: lastRotatedAt) { $0.write($1) }
    }
}

extension RotationSettings: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let (settings, isDormant, isLockedOut) = try Self.read(from: &reader)
        guard !isDormant, !isLockedOut else { throw .unknownValue }
        self = settings
    }

    package func write(to bytes: inout [UInt8]) { write(to: &bytes, isDormant: false, isLockedOut: false) }

    fileprivate static func read(from reader: inout ByteReader) throws(DecodingFailure) -> (
        Self, isDormant: Bool, isLockedOut: Bool
    ) {
        var settings = Self(function: try reader.functionNameOrARN(), rules: try reader.read(), isEnabled: false)
        let byte = try reader.number(UInt8.self)
        let state = byte & ~(boundLoginMarker | offByDeletionMarker | lockedOutMarker | endingMarker)
        guard state <= dormantMarker else { throw .unknownValue }
        settings.isEnabled = state == 1
        settings.isOffByDeletion = byte & offByDeletionMarker != 0
        if byte & boundLoginMarker != 0 { settings.boundLogin = try BoundLogin(from: &reader) }
        if byte & endingMarker != 0 { settings.ending = try LoginEnding(from: &reader) }
        return (settings, state == dormantMarker, byte & lockedOutMarker != 0)
    }

    fileprivate func write(to bytes: inout some ByteWriter, isDormant: Bool, isLockedOut: Bool) {
        bytes.write(function)
        bytes.write(optional: rules) { $1.write(to: &$0) }
        var state: UInt8 = isDormant ? dormantMarker : isEnabled ? 1 : 0
        if isOffByDeletion { state |= offByDeletionMarker }
        if isLockedOut { state |= lockedOutMarker }
        if ending != nil { state |= endingMarker }
        bytes.write(boundLogin == nil ? state : state | boundLoginMarker)
        boundLogin?.write(to: &bytes)
        ending?.write(to: &bytes)
    }
}

extension RotationRules: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        days = try reader.read()
        expression = try reader.optionalText(max: StateLimits.scheduleBytesMax)
        duration = try reader.optionalText(max: StateLimits.scheduleBytesMax)
    }

    package func write(to bytes: inout some ByteWriter) {
        bytes.write(optional: days) { $0.write($1) }
        bytes.write(optional: expression) { $0.write($1) }
        bytes.write(optional: duration) { $0.write($1) }
    }
}

extension RotationRun: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        token = try reader.read()
        function = try reader.functionNameOrARN()
        isTest = try reader.flag()
        startedAt = try reader.read()
        step = try reader.enumCase()
        switch try reader.number(UInt8.self) {
        case 1: phase = .ready
        case 2: phase = .invoked
        case 3: phase = .backingOff(until: try reader.read())
        case 4: phase = .paused
        default: throw .unknownValue
        }
        failureCount = try reader.number()
        let flags = try reader.number(UInt8.self)
        guard flags <= 2 else { throw .unknownValue }
        (hasValue, yieldsToDependants) = (flags == 1, flags == 2)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(token)
        bytes.write(function)
        bytes.write(isTest)
        bytes.write(startedAt)
        bytes.write(step.rawValue)
        switch phase {
        case .ready: bytes.write(UInt8(1))
        case .invoked: bytes.write(UInt8(2))
        case .backingOff(let end):
            bytes.write(UInt8(3))
            bytes.write(end)
        case .paused: bytes.write(UInt8(4))
        }
        bytes.write(failureCount)
        bytes.write(UInt8(hasValue ? 1 : yieldsToDependants ? 2 : 0))
    }
}
