@testable import Policies

/// The policies that apply to one request. Each is a list of statements; nil means that there is no such policy.
struct PolicyScenario {
    var identity: [String] = []
    var resource: [String]?
    var boundary: [String]?
    var session: [String]?
    /// The kind of the resource's policy.
    var use = PolicyUse.resource

    static let allow = Example.statement()
    static let deny = Example.statement("Deny")
    /// A statement that applies to no request in these tests.
    static let other = Example.statement(action: #""s3:*""#)

    /// Returns an Allow or Deny statement for `principal`.
    static func to(_ principal: String, _ effect: String = "Allow") -> String {
        Example.statement(effect, principal: principal == "*" ? #""*""# : #"{"AWS":"\#(principal)"}"#)
    }

    func policies() throws -> CallerPolicies {
        func set(_ statements: [String], _ use: PolicyUse = .identity) throws -> PolicySet {
            PolicySet([try Self.policy(statements, use)])
        }
        return CallerPolicies(
            identity: try set(identity), permissionsBoundary: try boundary.map { try set($0) },
            session: try session.map { try set($0, .session) })
    }

    func resourcePolicy() throws -> Policy? { try resource.map { try Self.policy($0, use) } }

    /// An empty list yields a policy that applies to no request.
    private static func policy(_ statements: [String], _ use: PolicyUse) throws -> Policy {
        let silent = Example.statement(principal: use.hasPrincipals ? #""*""# : nil, action: #""none:None""#)
        return try Policy(
            stored: Example.document((statements.isEmpty ? [silent] : statements).joined(separator: ",")), for: use)
    }

    func decide(_ request: AccessRequest = Example.request(), _ values: [String: ContextValue] = [:]) throws -> Decision
    {
        try policies().decide(request, resourcePolicy: try resourcePolicy(), context: context(values))
    }
}

/// A summary of a decision, with the kind of policy that made it.
enum Verdict: Equatable, CustomStringConvertible {
    case allowed(PolicyKind)
    case allowedToRoot
    case allowedToAll
    case noAllow(PolicyKind)
    case denied(PolicyKind)
    case tooCostly

    init(_ decision: Decision) {
        self =
            switch decision {
            case .allowed(.statement(let statement)): .allowed(statement.kind)
            case .allowed(.root): .allowedToRoot
            case .allowed(.noPermissionRequired): .allowedToAll
            case .implicitlyDenied(let kind): .noAllow(kind)
            case .explicitlyDenied(let statement): .denied(statement.kind)
            case .tooCostly: .tooCostly
            }
    }

    var description: String {
        switch self {
        case .allowed(let kind): "allowed by \(kind)"
        case .allowedToRoot: "allowed to the root"
        case .allowedToAll: "allowed to everybody"
        case .noAllow(let kind): "no allow of \(kind)"
        case .denied(let kind): "denied by \(kind)"
        case .tooCostly: "too costly"
        }
    }
}
