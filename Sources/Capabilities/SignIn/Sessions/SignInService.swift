package import API
package import Access
import AuditRecords
import AuditTrail
import CommandLine
import Crypto
import Identities
import NIOCore
import Operator
import Policies
import State
import Telemetry

/// Performs the sign-in steps that follow authentication by the provider. Any node can perform and audit any step.
///
/// Each step first waits until this node has applied everything that the cluster has acknowledged. Thread-safe, but
/// must not be used on an event loop.
package struct SignInService: Sendable {
    /// What a client receives when it redeems a code or renews its credentials.
    package struct Grant: Sendable {
        package let session: SignInSession
        package let credentials: TemporaryCredentials
        /// The ARN of the role session. It is the same for every sign-in of a person to a role.
        package let arn: String
        /// The credentials' lifetime in seconds, 1 to 900.
        package let expiresIn: Int
    }

    package static let codeLifetimeMilliseconds: Int64 = 300_000
    package static let roleCountMax = 200
    private static let credentialLifetimeSeconds: Int64 = 900

    private let services: Services
    private var store: StateStore { services.state.store }

    package init(_ services: Services) { self.services = services }

    package var ticketCipher: TicketCipher { TicketCipher(store: store) }

    /// Lists the roles that admit the person, ordered by account and name. If there are none, the refusal is audited.
    ///
    /// - Returns: At most ``roleCountMax`` roles, and whether there are more. ``createPendingSession(_:to:client:from:)`` also accepts
    ///   the unlisted ones.
    package func roles(for person: Person, from origin: SignInOrigin) async throws(SignInFailure) -> (
        roles: [SignInRole], hasMore: Bool
    ) {
        try await withCurrentSettings { settings in
            guard person.matches(settings) else { throw SignInFailure.settingsChanged }
            let lookupCache = services.state.component(SignInLookupCache.self)
            var roles: [SignInRole] = []
            var refusal: String?
            for id in try services.identities.accountIDs() {
                guard let account = try services.identities.account(id) else { continue }
                for name in lookupCache.roleNames(of: account) {
                    guard
                        let trustCheck = RoleTrustCheck(
                            of: person, toRole: name, in: account, from: origin, settings, services)
                    else { continue }
                    if let suspension = trustCheck.suspension {
                        refusal = "No role admits the person. \(trustCheck.role.arn): \(suspension)"
                    }
                    guard trustCheck.isAllowed else { continue }
                    guard roles.count < Self.roleCountMax else { return (roles, true) }
                    roles.append(trustCheck.role)
                }
            }
            if roles.isEmpty { auditRefusal(.signIn, of: person, role: nil, refusal, from: origin) }
            return (roles, false)
        }
    }

    /// Stores a pending session for the role that the person chose. This is the first step that stores anything, and it
    /// does so once per attempt: repeating the same choice succeeds, and a different choice is refused.
    ///
    /// - Parameter client: The display name of the client: `console` or `command line`.
    /// - Returns: The session, whose `id` goes into the sealed code. The code is valid until the session's `expiresAt`.
    package func createPendingSession(
        _ roleARN: String, to person: Person, client: String, from origin: SignInOrigin
    ) async throws(SignInFailure) -> SignInSession {
        try await withCurrentSettings { settings in
            guard person.matches(settings) else { throw SignInFailure.settingsChanged }
            let now = services.now()
            guard now < person.verifiedAt.adding(milliseconds: Person.validMilliseconds) else {
                throw SignInFailure.usedOrExpired
            }
            let session = SignInSession(
                person: person, role: try authorize(person, to: roleARN, for: .signIn, from: origin, settings).role,
                client: client,
                address: origin.address, keyNumber: try store.sessionKeys().keys.current.number, binding: nil,
                startedAt: now,
                endsAt: now.adding(milliseconds: Self.codeLifetimeMilliseconds))
            if try store.get(SignInSession.key(session.id)) == nil { try await propose(.createPendingSession(session)) }
            guard let pendingSession = try validSession(session.id), pendingSession.binding == nil,
                pendingSession.role == session.role
            else {
                throw SignInFailure.usedOrExpired
            }
            return pendingSession
        }
    }

    /// Redeems a session's code. A code works only once, so check the PKCE verifier and the DPoP proof first.
    ///
    /// - Parameter binding: The key thumbprint that every renewal must present.
    package func redeemCode(_ id: [UInt8], binding: String, from origin: SignInOrigin) async throws(SignInFailure)
        -> Grant
    {
        try await withCurrentSettings { settings in
            guard let pendingSession = try validSession(id), pendingSession.binding == nil else {
                throw SignInFailure.usedOrExpired
            }
            let trustCheck = try authorize(pendingSession, for: .signIn, from: origin, settings)
            try await propose(.redeemCode(id, role: pendingSession.role.id, binding: binding))
            guard let session = try validSession(id), session.binding == binding else { throw SignInFailure.ended }
            do { return try await issueCredentials(session, trustCheck, as: .signIn, from: origin) } catch {
                // The client never received the session, and its code cannot be used again.
                // Error ignored: the caller gets the first error, and the unused session expires.
                await RequestArrival.$current.withValue(nil) { try? await propose(.endSession(id)) }
                throw error
            }
        }
    }

    /// Issues new credentials if the trust policy still admits the person. Writes nothing to the Raft log, and can be
    /// repeated.
    package func renew(_ id: [UInt8], binding: String, from origin: SignInOrigin) async throws(SignInFailure) -> Grant {
        try await withCurrentSettings { settings in
            guard let session = try validSession(id), session.binding != nil else { throw SignInFailure.ended }
            guard session.binding == binding else { throw SignInFailure.wrongBinding }
            return try await issueCredentials(
                session, try authorize(session, for: .renewSignIn, from: origin, settings), as: .renewSignIn,
                from: origin
            )
        }
    }

    /// Signs out: ends the session, its credentials and all credentials derived from them. Succeeds if the session has
    /// already ended.
    package func signOut(_ id: [UInt8], binding: String, from origin: SignInOrigin) async throws(SignInFailure) {
        try await withCurrentSettings { _ in
            guard let session = try validSession(id) else { return }
            guard session.binding == binding else { throw SignInFailure.wrongBinding }
            try await propose(.endSession(id))
            _ = await writeAuditRecord(
                auditFields(.signOut, of: session.person, role: session.role.arn, from: origin).with(.ok))
        }
    }

    // MARK: Helpers

    private func withCurrentSettings<Value>(_ body: (SignInSettings) async throws -> Value) async throws(SignInFailure)
        -> Value
    {
        do {
            try await services.stateHandle.catchUpUnlessStalled()
            guard let settings = try store.signIn.settings() else { throw SignInFailure.disabled }
            return try await body(settings)
        } catch { throw error as? SignInFailure ?? .unavailable }
    }

    private func propose(_ command: SignInCommand) async throws {
        switch try await services.stateHandle.proposeAndWait(Command(command)) {
        case .done: break
        case .failed(.accessChanged): throw SignInFailure.usedOrExpired
        default: throw SignInFailure.unavailable
        }
    }

    private func validSession(_ id: [UInt8]) throws -> SignInSession? {
        guard let session = try store.get(SignInSession.key(id)),
            session.isValid(at: services.now(), try store.sessionKeys().keys)
        else { return nil }
        return session
    }

    private func authorize(
        _ session: SignInSession, for action: SignInAuditAction, from origin: SignInOrigin, _ settings: SignInSettings
    ) throws -> RoleTrustCheck {
        try authorize(session.person, to: session.role.arn, id: session.role.id, for: action, from: origin, settings)
    }

    /// - Parameter id: If given, the unique ID that the role must have.
    private func authorize(
        _ person: Person, to arn: String, id: String? = nil, for action: SignInAuditAction, from origin: SignInOrigin,
        _ settings: SignInSettings
    ) throws -> RoleTrustCheck {
        let account = try ResourceName(arn: arn).flatMap { AccountID($0.account) }.flatMap(services.identities.account)
        let name = String(arn.split(separator: "/").last ?? "")
        let trustCheck = account.flatMap {
            RoleTrustCheck(of: person, toRole: name, in: $0, from: origin, settings, services)
        }
        guard let trustCheck, trustCheck.role.arn == arn, id == nil || id == trustCheck.role.id, trustCheck.isAllowed
        else {
            auditRefusal(
                action, of: person, role: id == nil ? trustCheck?.role.arn : arn, trustCheck?.suspension, from: origin)
            throw SignInFailure.notAuthorized
        }
        return trustCheck
    }

    private func issueCredentials(
        _ signIn: SignInSession, _ trustCheck: RoleTrustCheck, as action: SignInAuditAction, from origin: SignInOrigin
    ) async throws -> Grant {
        let now = services.now().millisecondsSince1970 / 1_000
        let reference = signIn.reference
        guard now < reference.expiresAt else { throw SignInFailure.ended }
        var session = Session(
            .role(id: signIn.role.id, name: signIn.role.name), name: reference.personName, issuedAt: now,
            expiresAt: min(now + Self.credentialLifetimeSeconds, reference.expiresAt))
        session.signIn = reference
        session.sourceIdentity = reference.personName
        session.webIdentity = trustCheck.identity
        let accessKeyID = AccessKeyID.make(
            prefix: .temporary, account: reference.account, random: SecureRandom.bytes(AccessKeyID.randomByteCount))
        let principal = Principal(
            .session(session), in: reference.account, accessKeyID: accessKeyID, partition: services.scope.partition)
        // Renewals count against the same quota as the calls of the session.
        guard action == .signIn || services.quota.tryAcquire(principal, at: services.now()) else {
            throw SignInFailure.unavailable
        }
        let credentials = try services.sessionKeys.tokens().issue(
            session, in: reference.account, accessKeyID: accessKeyID)
        var fields = auditFields(action, of: signIn.person, role: signIn.role.arn, from: origin)
        fields.add(.issuedKey, accessKeyID)
        fields.add(.issuedTo, principal.arn)
        fields.add(.detail, "client=\(signIn.client)")
        // A JSON array, since a team's name may contain any separator. Without this detail, the teams are unknown.
        if action == .signIn {
            fields.add(.detail, "teams=" + String(decoding: JSONText.bytes(signIn.person.groups), as: UTF8.self))
        }
        guard await writeAuditRecord(fields.with(.ok)) else { throw SignInFailure.unavailable }
        return Grant(
            session: signIn, credentials: credentials, arn: principal.arn, expiresIn: Int(session.expiresAt - now))
    }

    // MARK: Auditing

    private func auditFields(_ action: SignInAuditAction, of person: Person, role: String?, from origin: SignInOrigin)
        -> AuditFields
    {
        var fields = AuditFields(.write, action, of: "signin", ["secondFactor": "\(person.hasSecondFactor)"])
        // Offboarding needs to know which of the record's names is a verified address.
        if let email = person.email { fields.add(.detail, "verifiedEmail=\(email)") }
        fields.add(.callerType, "WebIdentityUser")
        fields.add(.callerName, person.name)
        fields.add(otherNames: person.attributes.names)
        fields.add(.callerID, "\(person.issuer):\(person.audience):\(person.subject)")
        fields.add(.sourceIdentity, person.name)
        fields.add(.account, role.flatMap { ResourceName(arn: $0)?.account })
        fields.add(.resource, role)
        fields.add(.address, origin.address)
        fields.add(.userAgent, origin.userAgent)
        return fields
    }

    /// Audits the refusal of a session's code or refresh token.
    ///
    /// - Returns: False if the session no longer exists, in which case there is no person to name and nothing is
    ///   recorded.
    func auditRefusal(_ action: SignInAuditAction, ofSession id: [UInt8], _ message: String, from origin: SignInOrigin)
        -> Bool
    {
        guard let session = try? store.get(SignInSession.key(id)) else { return false }
        auditRefusal(action, of: session.person, role: session.role.arn, message, from: origin)
        return true
    }

    /// Anyone with an account at the provider can trigger these records, so they share the audit rate limit of callers
    /// without permissions.
    private func auditRefusal(
        _ action: SignInAuditAction, of person: Person, role: String?, _ message: String? = nil,
        from origin: SignInOrigin
    ) {
        guard let recorder = services.recorder, recorder.trail.recording.isRecordingCalls else { return }
        var fields = auditFields(action, of: person, role: role, from: origin).with(.denied)
        fields.add(.errorCode, "AccessDenied")
        fields.add(
            .errorMessage,
            message ?? (role == nil ? "No role admits the person." : "The role does not admit the person."))
        if recorder.tryChargeQuota(refusal: fields) { recorder.trail.recordEvent(fields) }
    }

    /// - Returns: False if the record did not reach the disk and the audit trail is in strict mode.
    private func writeAuditRecord(_ fields: AuditFields) async -> Bool {
        guard let trail = services.recorder?.trail, trail.recording.isRecordingCalls else { return true }
        return (try? await trail.recordEvent(fields).get()) == true || !trail.isStrict
    }
}
