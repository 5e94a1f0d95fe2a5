internal import CommandLine
internal import API
internal import Access
internal import AuditRecords
internal import Encodings
internal import Identities
internal import Operator
internal import State

/// The requests that `conclave operator provider` sends to a running node. The response body is an ``AllowedIssuer``, or
/// ``AllowedIssuers`` for `list`; `remove` has none.
enum IssuerRequest: AdminRequestEnum {
    case list
    case allow(ProviderRule)
    case refresh(String)
    case remove(String)

    static var jsonWrapperKey: String? { "issuer" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .list: nil
        case .allow(let rule):
            AuditFields(
                .write, ProvidersAuditAction.allowProvider,
                [
                    "issuer": rule.issuer, "hosts": rule.addresses.map(\.description).joined(separator: " "),
                    "keysUrl": rule.keysURL,
                    "tokenFile": rule.tokenFile, "ownCa": "\(rule.authorities != nil)",
                ])
        case .refresh(let issuer): AuditFields(.write, ProvidersAuditAction.refreshProviderKeys, ["issuer": issuer])
        case .remove(let issuer): AuditFields(.write, ProvidersAuditAction.removeProvider, ["issuer": issuer])
        }
    }

    func answer(_ providers: IdentityProviders, on node: NodeContext) async throws -> AdminHandler.Response {
        let services = try node.services()
        try await services.stateHandle.catchUpUnlessStalled()
        func summary(_ issuer: String) throws -> AllowedIssuer {
            try AllowedIssuer(try providers.rule(of: issuer), try providers.record(of: issuer).record, services)
        }
        do {
            switch self {
            case .list:
                return AdminHandler.Response(
                    json: AllowedIssuers(
                        providers: try node.store.rows(ProviderRecord.all).map { try summary($0.issuer) }))
            case .allow(let rule):
                if let problem = rule.validationError(allowsShortIntervals: services.allowsShortSchedules) {
                    throw CommandFailure(problem)
                }
                // Fetch first, so that a faulty rule does not replace a working one.
                try await providers.allow(rule, published: try await FetchedProviderDocuments(by: rule).published)
                return try await afterPropagation(AdminHandler.Response(json: try summary(rule.issuer)), on: node)
            case .refresh(let issuer):
                _ = try await providers.refresh(issuer)
                return try await afterPropagation(AdminHandler.Response(json: try summary(issuer)), on: node)
            case .remove(let issuer):
                _ = try await services.stateHandle.proposeAndWait(
                    Command(ProviderCommand.remove(try providers.record(of: issuer).name)))
                return try await afterPropagation(AdminHandler.Response(), on: node)
            }
        } catch let failure as ProviderFailure { throw CommandFailure("\(failure)") }
    }

    private func afterPropagation(_ answer: AdminHandler.Response, on node: NodeContext) async throws
        -> AdminHandler.Response
    {
        try await node.waitForPropagation().map { AdminHandler.Response(error: $0) } ?? answer
    }
}

struct AllowedIssuers: Codable {
    let providers: [AllowedIssuer]
}

/// An issuer as the operator sees it.
struct AllowedIssuer: Codable {
    let issuer: String
    let hosts: [String]
    let hasCa: Bool
    let tokenFile: String?
    let keysUrl: String?
    let refreshSeconds: Int64
    let onlyForSignIn: Bool
    /// The IDs of the fetched keys.
    let keys: [String]
    let fetchedAt: String?
    let stale: Bool
    let failure: String?
    /// ARNs of this issuer's providers, in any account, that have registered keys and therefore do not use the fetched
    /// ones.
    let withRegisteredKeys: [String]

    init(_ rule: ProviderRule, _ record: ProviderRecord, _ services: Services) throws {
        issuer = rule.issuer
        hosts = rule.addresses.map(\.description)
        hasCa = rule.authorities != nil
        tokenFile = rule.tokenFile
        keysUrl = rule.keysURL
        refreshSeconds = rule.refreshSeconds
        onlyForSignIn = rule.isImplied
        keys = try record.published.map { try JSONWebKeySet($0.keySet).keyIDs } ?? []
        fetchedAt = record.fetchedAt.map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text }
        stale = record.isStale(at: services.now())
        failure = record.failure
        withRegisteredKeys = try services.identities.providers(ofIssuer: rule.issuer).filter { $0.keySet != nil }.map(
            \.arn)
    }
}
