package import ByteCodec
package import RotationClient
package import Secrets
package import State

/// A change to the rotation of a secret.
package enum RotationCommand: Equatable, Sendable {
    /// RotateSecret. Nil rules keep the existing ones.
    case rotate(function: String, RotationRules?, Start)
    /// Tests a function without changing the rotation settings. A plan's `login`, since `.v0_14`, stands for the bound one.
    case test(function: String, copy: NewVersion, login: BoundLogin? = nil)
    /// CancelRotateSecret.
    case cancel
    /// Starts the next attempt immediately.
    case retry
    /// Abandons the run, and removes AWSPENDING from its version. Without a run, gives a ``LoginEnding`` up.
    case abandon
    /// Proposed by the leader: starts the rotation or attempt that is due at the mutation's time. A duplicate finds
    /// nothing due and has no effect.
    case startIfDue(token: VersionID)
    /// Begins a ``RotationCheck``, with a `login` as for a test.
    case beginCheck(function: String, version: VersionID, login: BoundLogin? = nil)
    /// BindLogin. Leaves the rotation on or off. Since `.v0_14`.
    case bindLogin(BoundLogin, function: String)
    /// Holds the rotation until a check shows that the current value logs in. See ``LoginStatus``.
    case checkLogin
    /// Enables a dormant rotation with the function that ``FunctionChoice`` selects. Does nothing if there is none.
    case resumeDormant(checksLogin: Bool, prefersOwnFunction: Bool)
    /// Proposed by the leader: plans a rotation or attempt again that a wrong clock has put beyond its schedule.
    case reschedule
    /// Proposed by the leader: queues the daily check of a shared login. A duplicate has no effect. Since `.v0_14`.
    case checkLoginIfDue
    /// Restores the secret, and turns the rotation on that its deletion has turned off. Since `.v0_14`.
    case restoreSecret
    /// Ends a run that still ``RotationRun/yieldsToDependants``, and leaves it due if it was. Since `.v0_14`.
    case withdraw(token: VersionID)

    package enum Start: Equatable, Sendable {
        /// `unlessInUse`, since `.v0_14`, sets ``RotationRun/yieldsToDependants``.
        case now(token: VersionID, unlessInUse: Bool = false)
        /// Rotates in the next window. The function is tested now on a copy of the current value, if there is one.
        case later(copy: NewVersion?)
        /// Leaves it to the scheduler to rotate until a login has ended. Since `.v0_14`.
        case ending(LoginEnding.Request)

        /// Below level `.v0_14`, a request that names the current login starts one plain rotation instead, and any
        /// other fails.
        package init?(_ request: LoginEnding.Request, orToken token: VersionID, at level: FeatureLevel) {
            guard level >= .v0_14 || request.oldLogin == .current else { return nil }
            self = level >= .v0_14 ? .ending(request) : .now(token: token)
        }
    }
}

/// Why the state machine rejects a rotation or function command.
package enum RotationFailure: UInt8, Sendable {
    /// Another version has AWSPENDING.
    case unfinished = 1
    /// There is no run to retry or abandon.
    case notInProgress
    case disabled
    /// The function's revision is not the one that the proposer expected.
    case functionChanged
    /// Some parts of the code were uploaded so long ago that they have been deleted.
    case codeIncomplete
    case tooManyInvocations
}

extension StoreFailure {
    static func rotation(_ failure: RotationFailure) -> StoreFailure { .refusal(failure) }
}

extension RotationFailure: StateRefusal {
    package static let tags = [31]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.enumCase() }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(rawValue)
    }
}
