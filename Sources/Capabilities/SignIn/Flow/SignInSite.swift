internal import API
internal import AuditTrail
internal import HTTPServer
internal import Logging
internal import NIOCore
internal import State
internal import Synchronization
internal import Telemetry

/// Serves the sign-in pages and API calls under `/v1`, as `aws login` expects them. Each request is handled by a
/// ``FlowStep``. Thread-safe.
final class SignInSite: Site {
    private enum Route {
        case describe, describeCA, authorize, callback, chooseRole, token, revoke
        /// A GET of the confirmation page. The authorization code is shown only after a POST, so that a link cannot
        /// show another user's code.
        case confirmationPage

        init?(_ method: String, _ path: String) {
            switch (method, path) {
            case ("GET", FlowPath.description): self = .describe
            case ("GET", FlowPath.ca): self = .describeCA
            case ("GET", FlowPath.authorize): self = .authorize
            case ("GET", FlowPath.callback): self = .callback
            case ("POST", FlowPath.authorize), ("POST", FlowPath.confirmation): self = .chooseRole
            case ("GET", FlowPath.confirmation): self = .confirmationPage
            case ("POST", FlowPath.token): self = .token
            case ("POST", FlowPath.revoke): self = .revoke
            default: return nil
            }
        }

        var isPage: Bool { ![.describe, .describeCA, .token, .revoke].contains(self) }
    }

    private let logger: Logger
    private let redemptionLimiter = Mutex(CodeRedemptionLimiter())
    private let logLimiter = Mutex(RateLimiter())
    let failureTracker = Mutex(SignInFailureTracker())
    private let acceptedAuthentication = Mutex<(settings: SignInSettings, method: ClientAuthentication)?>(nil)
    private let refusalCounts = Mutex<[FlowRefusal.Reason: Int]>([:])

    /// How long a step may wait for the identity provider before the timeout of its write starts.
    private static let providerSecondsMax = 45

    init(logger: Logger) { self.logger = logger }

    func everySecond() { redemptionLimiter.withLock { $0.removeExpiredUsage(at: .now) } }

    func answer(_ request: borrowing HTTPRequest, in context: SiteContext, on eventLoop: any EventLoop)
        -> PendingResponse?
    {
        guard let route = Route(request.method, request.path) else { return nil }
        let arrival = request.connection.arrival(preparationSeconds: Self.providerSecondsMax)
        let request = FlowRequest(request, knownHosts: context.knownHosts())
        return .later(
            eventLoop.makeFutureWithTask {
                guard let arrival else { return await self.response(to: request, route, context.services) }
                return await arrival.handle { await self.response(to: request, route, context.services) }
            })
    }

    func takeCodeRedemptionQuota(as requester: CodeRedemptionLimiter.Requester) -> CodeRedemptionLimiter.Charge? {
        redemptionLimiter.withLock { $0.take(for: requester, at: .now) }
    }
    func returnCodeRedemptionQuota(_ charge: CodeRedemptionLimiter.Charge) {
        redemptionLimiter.withLock { $0.refund(charge) }
    }

    /// Returns the authentication method that the provider last accepted for this client.
    func authentication(for settings: SignInSettings) -> ClientAuthentication? {
        acceptedAuthentication.withLock { $0?.settings.isSameClient(as: settings) == true ? $0?.method : nil }
    }

    func recordAccepted(_ method: ClientAuthentication, for settings: SignInSettings) {
        acceptedAuthentication.withLock { $0 = (settings, method) }
    }

    func addMetrics(to page: inout MetricsPage) {
        let counts = refusalCounts.withLock { $0 }
        page.add(
            "conclave_sign_in_refusals_total", .counter, "Steps of sign-ins and renewals that this node has refused.",
            FlowRefusal.Reason.allCases.map { (labels: [("reason", $0.rawValue)], value: counts[$0] ?? 0) })
    }

    private func response(to request: FlowRequest, _ route: Route, _ services: Services) async -> HTTPResponse {
        var step = FlowStep(request: request, services: services, site: self)
        do {
            switch route {
            case .describe: return try step.describe()
            case .describeCA: return try step.describeCA()
            case .authorize: return try await step.authorize()
            case .callback: return try await step.callback()
            case .chooseRole: return try await step.chooseRole()
            case .confirmationPage:
                throw FlowRefusal(.invalidRequest, "This page shows a code only once. Run 'aws login --remote' again.")
            case .token: return try await step.token()
            case .revoke: return try await step.revoke()
            }
        } catch {
            let refusal = FlowRefusal(error)
            record(refusal, of: step)
            return route.isPage ? step.page(for: refusal) : FlowStep.error(for: refusal)
        }
    }

    /// Counts, logs and audits a refusal. A refusal that concerns a session gets an audit record with the person's
    /// name; others are only counted, like all unauthenticated requests.
    private func record(_ refusal: FlowRefusal, of step: FlowStep) {
        let reason = refusal.reason.rawValue
        let origin = step.request.origin
        refusalCounts.withLock { $0[refusal.reason, default: 0] += 1 }
        if refusal.cause != nil, let settings = try? step.services.state.store.get(StoredSignInSettings.key) {
            failureTracker.withLock { $0.recordFailure(refusal, under: settings, at: .now) }
        }
        if let cause = refusal.cause, let suppressedCount = logLimiter.withLock({ $0.admit(reason) }) {
            var metadata: Logger.Metadata = [
                "reason": "\(reason)", "cause": "\(cause)", "from": "\(origin.address ?? "")",
            ]
            if suppressedCount > 0 { metadata["suppressed"] = "\(suppressedCount)" }
            logger.warning("a sign-in has failed", metadata: metadata)
        }
        // ``SignInService`` has already audited a `notAuthorized` refusal.
        guard refusal.reason != .notAuthorized else { return }
        if let (id, action) = step.auditContext,
            step.signInService.auditRefusal(action, ofSession: id, refusal.message, from: origin)
        {
            return
        }
        guard let recorder = step.services.recorder, recorder.trail.recording.isRecordingCalls else { return }
        recorder.countUnauthenticated("signin:\(reason)", from: origin.address)
    }
}
