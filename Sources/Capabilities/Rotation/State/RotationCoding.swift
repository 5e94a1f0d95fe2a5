package import ByteCodec
import Secrets
import State

private let rowFormat: UInt8 = 1
/// The row format while a check exists. The check is encoded after the events.
private let rowFormatWithCheck: UInt8 = 2
/// The row format while a login status or a login check exists. An optional check and an optional status follow the
/// events.
private let rowFormatWithLogin: UInt8 = 3
/// The row format of a dormant rotation: format 3, followed by the ``Dormancy``.
private let rowFormatDormant: UInt8 = 4
/// Replaces the flag `isEnabled` in the ``ReplicatedRotation`` of a dormant rotation.
private let dormantMarker: UInt8 = 2

/// Binary encoding of rotations. Members are written in declaration order, and an enum case's values follow its tag
/// number.
extension ByteWriter {
    mutating func write(_ command: RotationCommand) {
        switch command {
        case .rotate(let function, let rules, let start):
            write(UInt8(1))
            write(function)
            write(optional: rules) { $0.write($1) }
            switch start {
            case .now(let token):
                write(true)
                write(token)
            case .later(let copy):
                write(false)
                write(optional: copy) { $0.write($1) }
            }
        case .test(let function, let copy):
            write(UInt8(2))
            write(function)
            write(copy)
        case .cancel: write(UInt8(3))
        case .retry: write(UInt8(4))
        case .abandon: write(UInt8(5))
        case .startIfDue(let token):
            write(UInt8(6))
            write(token)
        case .beginCheck(let function, let version):
            write(UInt8(7))
            write(function)
            write(version)
        case .checkLogin: write(UInt8(8))
        case .resumeDormant(let checksLogin, let prefersOwnFunction):
            write(UInt8(9))
            write(checksLogin)
            write(prefersOwnFunction)
        }
    }

    mutating func write(_ rotation: SecretRotation) {
        let hasLogin = rotation.login != nil || rotation.check?.isLoginCheck == true
        let format =
            if rotation.dormancy != nil { rowFormatDormant } else if hasLogin {
                rowFormatWithLogin
            } else if rotation.check != nil { rowFormatWithCheck } else { rowFormat }
        write(format)
        write(optional: rotation.settings) { $0.write($1) }
        write(optional: rotation.lastRotatedAt) { $0.write($1) }
        write(optional: rotation.window) {
            $0.write($1.lowerBound)
            $0.write($1.upperBound)
        }
        write(optional: rotation.run) { $0.write($1) }
        write(optional: rotation.invocation) { $0.write($1) }
        write(optional: rotation.currentVersion) { $0.write($1) }
        write(list: rotation.events) {
            $0.write($1.at)
            $0.write($1.kind.rawValue)
            $0.write($1.token)
            $0.write($1.step.rawValue)
            $0.write($1.detail)
        }
        if format >= rowFormatWithLogin {
            write(optional: rotation.check) {
                $0.write($1)
                $0.write($1.isLoginCheck)
            }
            write(optional: rotation.login) { $0.write($1) }
        } else if let check = rotation.check {
            write(check)
        }
        if let dormancy = rotation.dormancy {
            write(dormancy.account)
            write(dormancy.secret)
            write(dormancy.role.rawValue)
            write(dormancy.since)
        }
    }

    private mutating func write(_ login: LoginStatus) {
        write(login.secret)
        write(login.since)
        write(login.verdict.rawValue)
        write(login.isCheckPending)
        write(optional: login.retryAt) { $0.write($1) }
    }

    private mutating func write(_ check: RotationCheck) {
        write(check.function)
        write(check.token)
        write(check.version)
        write(optional: check.invocation) { $0.write($1) }
    }

    package mutating func write(_ replicated: ReplicatedRotation) {
        write(replicated.settings, isDormant: replicated.isDormant)
        write(optional: replicated.lastRotatedAt) { $0.write($1) }
    }

    private mutating func write(_ settings: RotationSettings, isDormant: Bool = false) {
        write(settings.function)
        write(optional: settings.rules) { $0.write($1) }
        if isDormant { write(dormantMarker) } else { write(settings.isEnabled) }
    }

    private mutating func write(_ rules: RotationRules) {
        write(optional: rules.days) { $0.write($1) }
        write(optional: rules.expression) { $0.write($1) }
        write(optional: rules.duration) { $0.write($1) }
    }

    private mutating func write(_ run: RotationRun) {
        write(run.token)
        write(run.function)
        write(run.isTest)
        write(run.startedAt)
        write(run.step.rawValue)
        switch run.phase {
        case .ready: write(UInt8(1))
        case .invoked: write(UInt8(2))
        case .backingOff(let end):
            write(UInt8(3))
            write(end)
        case .paused: write(UInt8(4))
        }
        write(run.failureCount)
        write(run.hasValue)
    }
}

extension ByteReader {
    mutating func rotationCommand() throws(DecodingFailure) -> RotationCommand {
        switch try number(UInt8.self) {
        case 1:
            .rotate(
                function: try functionNameOrARN(), try flag() ? try rules() : nil,
                try flag() ? .now(token: try versionID()) : .later(copy: try flag() ? try newVersion() : nil))
        case 2: .test(function: try functionNameOrARN(), copy: try newVersion())
        case 3: .cancel
        case 4: .retry
        case 5: .abandon
        case 6: .startIfDue(token: try versionID())
        case 7: .beginCheck(function: try functionNameOrARN(), version: try versionID())
        case 8: .checkLogin
        case 9: .resumeDormant(checksLogin: try flag(), prefersOwnFunction: try flag())
        default: throw .unknownValue
        }
    }

    mutating func rotation() throws(DecodingFailure) -> SecretRotation {
        let format = try number(UInt8.self)
        guard (rowFormat...rowFormatDormant).contains(format) else { throw .unknownValue }
        var rotation = SecretRotation(
            settings: try flag() ? try rotationSettings() : nil, lastRotatedAt: try flag() ? try timestamp() : nil,
            window: try flag() ? try window() : nil, run: try flag() ? try run() : nil,
            invocation: try flag() ? try invocationKey() : nil,
            currentVersion: try flag() ? try versionID() : nil,
            events: try list(max: StateLimits.rotationEventsMax) { reader throws(DecodingFailure) in
                RotationEvent(
                    at: try reader.timestamp(), kind: try reader.enumCase(), token: try reader.versionID(),
                    step: try reader.enumCase(),
                    detail: try reader.text())
            }, check: format == rowFormatWithCheck ? try rotationCheck() : nil)
        guard format >= rowFormatWithLogin else { return rotation }
        if try flag() {
            var check = try rotationCheck()
            check.isLoginCheck = try flag()
            rotation.check = check
        }
        if try flag() {
            rotation.login = LoginStatus(
                secret: try reference(), since: try timestamp(), verdict: try enumCase(), isCheckPending: try flag(),
                retryAt: try flag() ? try timestamp() : nil)
        }
        if format == rowFormatDormant {
            rotation.dormancy = Dormancy(
                account: try account(), secret: try reference(), role: try enumCase(), since: try timestamp())
        }
        return rotation
    }

    private mutating func rotationCheck() throws(DecodingFailure) -> RotationCheck {
        RotationCheck(
            function: try functionNameOrARN(), token: try versionID(), version: try versionID(),
            invocation: try flag() ? try invocationKey() : nil)
    }

    package mutating func replicatedRotation() throws(DecodingFailure) -> ReplicatedRotation {
        let function = try functionNameOrARN()
        let rules = try flag() ? try rules() : nil
        let state = try number(UInt8.self)
        guard state <= dormantMarker else { throw .unknownValue }
        return ReplicatedRotation(
            settings: RotationSettings(function: function, rules: rules, isEnabled: state == 1),
            lastRotatedAt: try flag() ? try timestamp() : nil, isDormant: state == dormantMarker)
    }

    private mutating func rotationSettings() throws(DecodingFailure) -> RotationSettings {
        RotationSettings(
            function: try functionNameOrARN(), rules: try flag() ? try rules() : nil, isEnabled: try flag())
    }

    private mutating func rules() throws(DecodingFailure) -> RotationRules {
        RotationRules(
            days: try flag() ? try number(UInt16.self) : nil,
            expression: try optionalText(max: StateLimits.scheduleBytesMax),
            duration: try optionalText(max: StateLimits.scheduleBytesMax))
    }

    private mutating func window() throws(DecodingFailure) -> ClosedRange<Timestamp> {
        let first = try timestamp()
        let last = try timestamp()
        guard first <= last else { throw .unknownValue }
        return first...last
    }

    private mutating func run() throws(DecodingFailure) -> RotationRun {
        RotationRun(
            token: try versionID(), function: try functionNameOrARN(), isTest: try flag(), startedAt: try timestamp(),
            step: try enumCase(),
            phase: try phase(), failureCount: try number(), hasValue: try flag())
    }

    private mutating func phase() throws(DecodingFailure) -> RotationRun.Phase {
        switch try number(UInt8.self) {
        case 1: .ready
        case 2: .invoked
        case 3: .backingOff(until: try timestamp())
        case 4: .paused
        default: throw .unknownValue
        }
    }
}
