package import API
package import Access
import AuditRecords
import AuditTrail
import Crypto
import Identities
import NIOCore
import Operator
import Policies
import State

/// The steps of a sign-in after the provider has vouched for the person. Any node can take any step, and puts it on record.
///
/// Each step first waits for all that the cluster has acknowledged. Safe from any thread, but not on an event loop.
package struct SignInDesk: Sendable {
    /// What a client gets when it redeems a code or renews.
    package struct Grant: Sendable {
        package let session: SignInSession
        package let credentials: TemporaryCredentials
        /// Of the role's session: the same for each sign-in of a person to a role.
        package let arn: String
        /// 1 to 900.
        package let expiresIn: Int
    }

    package static let codeMilliseconds: Int64 = 300_000
    package static let roleCountMax = 200
    private static let credentialSeconds: Int64 = 900

    private let services: Services
    private var store: StateStore { services.state.store }

    package init(_ services: Services) { self.services = services }

    package var seal: SignInSeal { SignInSeal(store: store) }

    /// The roles that admit the person, by account and name. A person whom none admits goes on record.
    ///
    /// - Returns: At most ``roleCountMax``, and whether there are more. ``offer(_:to:client:from:)`` takes those too.
    package func roles(for person: Person, from origin: SignInOrigin) async throws(SignInFailure) -> (roles: [SignInRole], hasMore: Bool) {
        try await step { settings in
            guard person.isOf(settings) else { throw SignInFailure.settingsChanged }
            let directory = services.state.component(SignInDirectory.self)
            var roles: [SignInRole] = []
            for id in try services.identities.accountIDs() {
                guard let account = try services.identities.account(id) else { continue }
                for name in directory.roleNames(of: account) {
                    guard let admission = Admission(of: person, toRole: name, in: account, from: origin, settings, services), admission.isAllowed
                    else { continue }
                    guard roles.count < Self.roleCountMax else { return (roles, true) }
                    roles.append(admission.role)
                }
            }
            if roles.isEmpty { noteRefusal("SignIn", of: person, role: nil, from: origin) }
            return (roles, false)
        }
    }

    /// The person has chosen a role. Only from here on is anything stored, and once for each attempt: the same choice can be
    /// repeated, and another one is refused.
    ///
    /// - Parameter client: See ``SignInSession/client``.
    /// - Returns: The session, whose `id` belongs into the sealed code. The code is good until its `endsAt`.
    package func offer(
        _ roleARN: String, to person: Person, client: String, from origin: SignInOrigin
    ) async throws(SignInFailure) -> SignInSession {
        try await step { settings in
            guard person.isOf(settings) else { throw SignInFailure.settingsChanged }
            let now = services.now()
            guard now < person.verifiedAt.adding(milliseconds: Person.validMilliseconds) else { throw SignInFailure.used }
            let session = SignInSession(
                person: person, role: try admit(person, to: roleARN, for: "SignIn", from: origin, settings).role, client: client,
                address: origin.address, keyNumber: try store.sessionKeys().keys.current.number, binding: nil, startedAt: now,
                endsAt: now.adding(milliseconds: Self.codeMilliseconds))
            if try store.signIn(session.id) == nil { try await change(.offer(session)) }
            guard let offer = try validSession(session.id), offer.binding == nil, offer.role == session.role else { throw SignInFailure.used }
            return offer
        }
    }

    /// Redeems a session's code. That works once, so check verifier and proof first.
    ///
    /// - Parameter binding: What each renewal must show.
    package func begin(_ id: [UInt8], binding: String, from origin: SignInOrigin) async throws(SignInFailure) -> Grant {
        try await step { settings in
            guard let offer = try validSession(id), offer.binding == nil else { throw SignInFailure.used }
            let admission = try admit(offer, for: "SignIn", from: origin, settings)
            try await change(.begin(id, role: offer.role.id, binding: binding))
            guard let session = try validSession(id), session.binding == binding else { throw SignInFailure.ended }
            do { return try await grant(session, admission, as: "SignIn", from: origin) } catch {
                // Nobody holds the session, and its code is used.
                try? await change(.end(id))
                throw error
            }
        }
    }

    /// New credentials, if the trust policy still admits the person. It writes nothing to the log, and may be repeated.
    package func renew(_ id: [UInt8], binding: String, from origin: SignInOrigin) async throws(SignInFailure) -> Grant {
        try await step { settings in
            guard let session = try validSession(id), session.binding != nil else { throw SignInFailure.ended }
            guard session.binding == binding else { throw SignInFailure.wrongBinding }
            return try await grant(session, try admit(session, for: "RenewSignIn", from: origin, settings), as: "RenewSignIn", from: origin)
        }
    }

    /// Signs out: ends the session, its credentials and all that were derived from them. Succeeds for a session that has ended already.
    package func end(_ id: [UInt8], binding: String, from origin: SignInOrigin) async throws(SignInFailure) {
        try await step { _ in
            guard let session = try validSession(id) else { return }
            guard session.binding == binding else { throw SignInFailure.wrongBinding }
            try await change(.end(id))
            _ = await note(fields("SignOut", of: session.person, role: session.role.arn, from: origin).with(.ok))
        }
    }

    // MARK: Parts of the steps

    private func step<Value>(_ body: (SignInSettings) async throws -> Value) async throws(SignInFailure) -> Value {
        do {
            try await services.handle.catchUpUnlessStalled()
            guard let settings = try store.signInSettings() else { throw SignInFailure.disabled }
            return try await body(settings)
        } catch { throw error as? SignInFailure ?? .unavailable }
    }

    private func change(_ command: SignInCommand) async throws {
        switch try await services.handle.change(Command(command)) {
        case .done: break
        case .failed(.accessChanged): throw SignInFailure.used
        default: throw SignInFailure.unavailable
        }
    }

    private func validSession(_ id: [UInt8]) throws -> SignInSession? {
        guard let session = try store.signIn(id), session.isValid(at: services.now(), try store.sessionKeys().keys) else { return nil }
        return session
    }

    private func admit(_ session: SignInSession, for action: String, from origin: SignInOrigin, _ settings: SignInSettings) throws -> Admission {
        try admit(session.person, to: session.role.arn, id: session.role.id, for: action, from: origin, settings)
    }

    /// - Parameter id: The unique id that the role must have.
    private func admit(
        _ person: Person, to arn: String, id: String? = nil, for action: String, from origin: SignInOrigin, _ settings: SignInSettings
    ) throws -> Admission {
        let account = try ResourceName(arn: arn).flatMap { AccountID($0.account) }.flatMap(services.identities.account)
        let name = String(arn.split(separator: "/").last ?? "")
        let admission = account.flatMap { Admission(of: person, toRole: name, in: $0, from: origin, settings, services) }
        guard let admission, admission.role.arn == arn, id == nil || id == admission.role.id, admission.isAllowed else {
            noteRefusal(action, of: person, role: id == nil ? admission?.role.arn : arn, from: origin)
            throw SignInFailure.notAdmitted
        }
        return admission
    }

    private func grant(_ signIn: SignInSession, _ admission: Admission, as action: String, from origin: SignInOrigin) async throws -> Grant {
        let (now, reference) = (services.now().millisecondsSince1970 / 1_000, signIn.reference)
        guard now < reference.endsAt else { throw SignInFailure.ended }
        var session = Session(
            .role(id: signIn.role.id, name: signIn.role.name), name: reference.person, issuedAt: now,
            expiresAt: min(now + Self.credentialSeconds, reference.endsAt))
        (session.signIn, session.sourceIdentity, session.webIdentity) = (reference, reference.person, admission.identity)
        let key = AccessKeyID.make(prefix: .temporary, account: reference.account, random: SecureRandom.bytes(AccessKeyID.randomByteCount))
        let principal = Principal(.session(session), in: reference.account, accessKeyID: key, partition: services.scope.partition)
        // Renewals have the share of their role, like every call of its sessions.
        guard action == "SignIn" || services.quota.admits(principal, at: services.now()) else { throw SignInFailure.unavailable }
        let credentials = try services.sessionKeys.tokens().issue(session, in: reference.account, accessKeyID: key)
        var fields = fields(action, of: signIn.person, role: signIn.role.arn, from: origin)
        fields.add(.issuedKey, key)
        fields.add(.issuedTo, principal.arn)
        fields.add(.detail, "client=\(signIn.client)")
        guard await note(fields.with(.ok)) else { throw SignInFailure.unavailable }
        return Grant(session: signIn, credentials: credentials, arn: principal.arn, expiresIn: Int(session.expiresAt - now))
    }

    // MARK: Records

    private func fields(_ action: String, of person: Person, role: String?, from origin: SignInOrigin) -> AuditFields {
        var fields = AuditFields(.write, action, of: "signin", ["secondFactor": "\(person.hasSecondFactor)"])
        fields.add(.callerType, "WebIdentityUser")
        fields.add(.callerName, person.name)
        fields.add(otherNames: person.facts.names)
        fields.add(.callerID, "\(person.issuer):\(person.audience):\(person.subject)")
        fields.add(.sourceIdentity, person.name)
        fields.add(.account, role.flatMap { ResourceName(arn: $0)?.account })
        fields.add(.resource, role)
        fields.add(.address, origin.address)
        fields.add(.userAgent, origin.userAgent)
        return fields
    }

    /// Puts on record that a code or a refresh token of a session was refused.
    ///
    /// - Returns: False if there is no such session any more, and so nobody to name.
    func noteRefusal(_ action: String, ofSession id: [UInt8], _ message: String, from origin: SignInOrigin) -> Bool {
        guard let session = try? store.signIn(id) else { return false }
        noteRefusal(action, of: session.person, role: session.role.arn, message, from: origin)
        return true
    }

    /// Anybody with an account at the provider can be refused, so these records have the share of callers without rights.
    private func noteRefusal(_ action: String, of person: Person, role: String?, _ message: String? = nil, from origin: SignInOrigin) {
        guard let recorder = services.recorder, recorder.trail.recording.coversCalls else { return }
        var fields = fields(action, of: person, role: role, from: origin).with(.denied)
        fields.add(.errorCode, "AccessDenied")
        fields.add(.errorMessage, message ?? (role == nil ? "No role admits the person." : "The role does not admit the person."))
        if recorder.admits(refusal: fields) { recorder.trail.note(fields) }
    }

    /// - Returns: False if the record is not on disk, and the trail demands that.
    private func note(_ fields: AuditFields) async -> Bool {
        guard let trail = services.recorder?.trail, trail.recording.coversCalls else { return true }
        return (try? await trail.note(fields).get()) == true || !trail.isStrict
    }
}
