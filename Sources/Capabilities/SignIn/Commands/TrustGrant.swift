internal import CommandLine
internal import Encodings
package import Identities
internal import JSON
internal import NIOCore
internal import Policies

/// A grant that admits one group, email address or domain in a trust policy. Grants of the same kind share a statement.
struct TrustGrant: Equatable {
    enum SignInGrantee: Equatable {
        case group(String)
        case email(String)
        case domain(String)
    }

    private static let valuesMax = PolicyError.Limit.values.rawValue

    let grantee: SignInGrantee
    /// The identity provider's ARN.
    let providerARN: String
    var requiresSecondFactor: Bool

    private var conditionKey: String {
        let issuer = Issuer(provider: providerARN)?.nameAsWritten ?? providerARN
        return switch grantee {
        case .group: "\(issuer):groups"
        case .email: "\(issuer):email"
        case .domain: "\(issuer):domain"
        }
    }

    private var conditionValue: String {
        switch grantee {
        // A policy would read `${` as the start of a variable.
        case .group(let name): name.replacing("${", with: "${$}{")
        case .email(let text), .domain(let text): text.lowercased().replacing("${", with: "${$}{")
        }
    }

    private var conditionOperator: String {
        if case .group = grantee { "ForAnyValue:StringEquals" } else { "StringEquals" }
    }

    private func statement(for values: [String], sid: JSONValue? = nil) -> JSONValue {
        var flags: [(String, JSONValue)] = [("conclave:SignIn", .string("true"))]
        if requiresSecondFactor { flags.append(("aws:MultiFactorAuthPresent", .string("true"))) }
        let list = values.count == 1 ? JSONValue.string(values[0]) : .array(values.map(JSONValue.string))
        let members: [(String, JSONValue)] = [
            ("Effect", .string("Allow")), ("Principal", Self.object([("Federated", .string(providerARN))])),
            ("Action", .string(RoleTrustCheck.action.name)),
            (
                "Condition",
                Self.object([("Bool", Self.object(flags)), (conditionOperator, Self.object([(conditionKey, list)]))])
            ),
        ]
        return Self.object((sid.map { [("Sid", $0)] } ?? []) + members)
    }

    /// Returns the policy's grants for the same grantee, from any issuer.
    func grants(in policy: JSONValue?) -> [TrustGrant] {
        Self.statements(of: policy).compactMap(parseStatement).filter { $0.values.contains(conditionValue) }.map(
            \.grant)
    }

    /// - Parameter policy: Nil for a new role.
    /// - Returns: The policy with this grant replacing any other for the same grantee, from any issuer; nil if no
    ///   change is needed.
    func adding(to policy: JSONValue?) throws(CommandFailure) -> String? {
        if grants(in: policy) == [self] { return nil }
        // The older policy version has no variables, so upgrading it could change the meaning of the other statements.
        guard policy == nil || policy?["Version"]?.text == "2012-10-17" || !conditionValue.contains("${") else {
            throw CommandFailure(
                "a name with '${' needs a trust policy of the Version 2012-10-17; change the role's first")
        }
        var statements = removingGrantee(Self.statements(of: policy)).filter { !Self.isPlaceholder($0) }
        // A statement with a `Sid` was written by hand, so the grant is never merged into it.
        let sharedStatementIndex = statements.firstIndex {
            $0["Sid"] == nil && parseStatement($0).map { $0.grant == self && $0.values.count < Self.valuesMax } == true
        }
        if let sharedStatementIndex {
            statements[sharedStatementIndex] = statement(
                for: (parseStatement(statements[sharedStatementIndex])?.values ?? []) + [conditionValue])
        } else {
            statements.append(statement(for: [conditionValue]))
        }
        return Self.text(of: policy, with: statements)
    }

    /// - Returns: The policy without this grant, from any issuer; nil if the policy has no such grant.
    func removing(from policy: JSONValue) -> String? {
        let statements = Self.statements(of: policy)
        guard statements.compactMap(parseStatement).contains(where: { $0.values.contains(conditionValue) }) else {
            return nil
        }
        let remainingStatements = removingGrantee(statements)
        return Self.text(of: policy, with: remainingStatements.isEmpty ? [Self.placeholder] : remainingStatements)
    }

    /// Whether the policy still contains the grantee's name anywhere, such as in a hand-written statement.
    func isMentioned(in policy: String) -> Bool { policy.contains(Self.normalized(.string(conditionValue))) }

    private func removingGrantee(_ statements: [JSONValue]) -> [JSONValue] {
        statements.compactMap { statement in
            guard let (grant, values) = parseStatement(statement), values.contains(conditionValue) else {
                return statement
            }
            let remainingValues = values.filter { $0 != conditionValue }
            return remainingValues.isEmpty ? nil : grant.statement(for: remainingValues, sid: statement["Sid"])
        }
    }

    /// - Returns: This grant as the statement would express it, possibly for an earlier provider, and the values that
    ///   the statement admits. Nil unless the statement holds grants of this kind.
    fileprivate func parseStatement(_ statement: JSONValue) -> (grant: Self, values: [String])? {
        guard let provider = Self.providers(of: statement).first else { return nil }
        for requiresSecondFactor in [false, true] {
            let grant = Self(grantee: grantee, providerARN: provider, requiresSecondFactor: requiresSecondFactor)
            let values = Self.elements(statement["Condition"]?[conditionOperator]?[grant.conditionKey]).compactMap(
                \.text)
            if Self.normalized(grant.statement(for: values)) == Self.normalized(statement) { return (grant, values) }
        }
        return nil
    }

    static func providers(of statement: JSONValue) -> [String] {
        elements(statement["Principal"]?["Federated"]).compactMap(\.text)
    }

    /// A statement without effect, needed because IAM rejects a policy with no statements.
    private static let placeholder = object([
        ("Sid", .string("NobodyIsGranted")), ("Effect", .string("Deny")),
        ("Principal", object([("AWS", .string("*"))])),
        ("Action", .string(RoleTrustCheck.action.name)),
        ("Condition", object([("Null", object([("aws:CurrentTime", .string("true"))]))])),
    ])

    private static func isPlaceholder(_ statement: JSONValue) -> Bool {
        normalized(statement) == normalized(placeholder)
    }

    private static func object(_ members: [(String, JSONValue)]) -> JSONValue {
        .object(members.map { JSONMember(name: $0, value: $1) })
    }

    static func statements(of policy: JSONValue?) -> [JSONValue] { elements(policy?["Statement"]) }

    private static func elements(_ value: JSONValue?) -> [JSONValue] {
        switch value {
        case .array(let values): values
        case let value?: [value]
        case nil: []
        }
    }

    private static func text(of policy: JSONValue?, with statements: [JSONValue]) -> String {
        var members = [JSONMember(name: "Version", value: .string("2012-10-17"))]
        if case .object(let existingMembers) = policy { members = existingMembers.filter { $0.name != "Statement" } }
        return text(.object(members + [JSONMember(name: "Statement", value: .array(statements))]))
    }

    private static func text(_ value: JSONValue) -> String {
        var json = JSONWriter()
        value.write(to: &json)
        // IAM accepts characters beyond U+00FF only as escapes.
        return String(buffer: json.finish()).unicodeScalars.map {
            $0.value > 0xFF ? JSONEscape.byNumber($0) : String($0)
        }.joined()
    }

    /// Returns a canonical form that ignores `Sid`, ordering and one-element lists, since Terraform writes statements
    /// that differ in those ways.
    private static func normalized(_ value: JSONValue) -> String {
        switch value {
        case .array(let values):
            values.count == 1 ? normalized(values[0]) : "[\(values.map(normalized).sorted().joined(separator: ","))]"
        case .object(let members):
            "{"
                + members.filter { $0.name != "Sid" }.map { "\(text(.string($0.name))):\(normalized($0.value))" }
                .sorted().joined(separator: ",")
                + "}"
        case .bool(let flag): text(.string("\(flag)"))
        case .null, .number, .string, .secret: text(value)
        }
    }
}

extension Role {
    /// What `conclave sign-in grant` has added to the trust policy. `kind` is `team`, `person` or `domain`.
    package var signInGrants: [(kind: String, name: String, issuer: String?, requiresSecondFactor: Bool)] {
        let kinds: [(String, TrustGrant.SignInGrantee)] = [
            ("team", .group("")), ("person", .email("")), ("domain", .domain("")),
        ]
        var grants: [(kind: String, name: String, issuer: String?, requiresSecondFactor: Bool)] = []
        for statement in TrustGrant.statements(of: try? JSONReader.read(trustPolicy.utf8.span.bytes)) {
            for (kind, grantee) in kinds {
                let parser = TrustGrant(grantee: grantee, providerARN: "", requiresSecondFactor: false)
                guard let (grant, values) = parser.parseStatement(statement) else { continue }
                let issuer = Issuer(provider: grant.providerARN)?.name
                grants += values.map { (kind, $0.replacing("${$}{", with: "${"), issuer, grant.requiresSecondFactor) }
            }
        }
        return grants
    }
}
