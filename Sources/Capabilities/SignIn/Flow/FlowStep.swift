internal import API
internal import State

/// Handles one request of a sign-in. Browser steps are in `FlowStep+Browser`, client steps in `FlowStep+Tokens`.
///
///     client --/v1/authorize--> provider --/v1/callback--> role selection --POST--> client --/v1/token--> credentials
///
/// Each arrow carries a sealed ``SignInTicket``, so any node can handle any step. Nothing is stored until the user has
/// chosen a role.
struct FlowStep {
    let request: FlowRequest
    let services: Services
    let site: SignInSite
    /// The client's request, once parsed. Kept for the error page in case the step fails.
    var authorization: OAuthAuthorizationRequest?
    /// The session that the request concerns, once known, and the action to audit if the step fails.
    var auditContext: (id: [UInt8], action: SignInAuditAction)?

    var signInService: SignInService { SignInService(services) }

    func settings() throws -> SignInSettings {
        guard let settings = try services.state.store.signIn.settings() else { throw SignInFailure.disabled }
        return settings
    }

    /// Like ``settings()``, but catches up with the cluster if there are none: this node may not have applied `sign-in
    /// enable` yet.
    func currentSettings() async throws -> SignInSettings {
        if let settings = try services.state.store.signIn.settings() { return settings }
        try await catchUp()
        return try settings()
    }

    func sealTicket(_ ticket: some SignInTicket, _ settings: SignInSettings, seconds: Int64) throws -> String {
        try signInService.ticketCipher.seal(
            ticket, under: settings, until: services.now().adding(milliseconds: seconds * 1_000))
    }

    /// - Returns: Nil if the ticket is missing or expired, or if this cluster did not seal it as a `kind`.
    func openTicket<Kind: SignInTicket>(_ kind: Kind.Type, _ text: String?, _ settings: SignInSettings) async throws
        -> Kind?
    {
        guard let text else { return nil }
        if let ticket = signInService.ticketCipher.open(kind, text, under: settings, at: services.now()) {
            return ticket
        }
        // Another node may have sealed the ticket with a key that this node has not applied yet.
        try await catchUp()
        return signInService.ticketCipher.open(kind, text, under: settings, at: services.now())
    }

    private func catchUp() async throws(SignInFailure) {
        do { try await services.stateHandle.catchUpUnlessStalled() } catch { throw .unavailable }
    }
}
