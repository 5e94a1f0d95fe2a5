internal import Encodings
package import Identities
internal import JSON

/// An Allow statement of a policy. Only its text is examined, so a `Deny` or a condition may still prevent what
/// it seems to allow.
package struct AllowStatement {
    /// The statement's one-based position in its policy.
    package let number: Int
    private let json: JSONValue

    package static func all(in document: String) -> [AllowStatement] {
        let policy = try? JSONReader.read(document.utf8.span.bytes)
        return values(policy?["Statement"]).enumerated().map { AllowStatement(number: $0 + 1, json: $1) }
            .filter { $0.json["Effect"]?.text == "Allow" }
    }

    /// Whether the statement may allow reading some of a grant's secrets or parameters.
    package func mayAllowReading(_ grant: SecretGrant) -> Bool {
        guard grant.pattern.isForParameters else {
            return allows("secretsmanager:GetSecretValue") && covers(grant.resourceARN)
        }
        let allowsPaths = allows("ssm:GetParametersByPath")
        if covers(grant.resourceARN) {
            return allowsPaths
                || ["ssm:GetParameter", "ssm:GetParameters", "ssm:GetParameterHistory"].contains(where: allows)
        }
        // The right to a path returns everything below it.
        let arn = grant.resourceARN
        let folders = arn.indices.filter { arn[$0] == "/" }.flatMap { [String(arn[..<$0]), String(arn[...$0])] }
        return allowsPaths && folders.contains(where: covers)
    }

    /// The actions and resources, such as `ssm:GetParameter on *`.
    package var summary: String { "\(list("Action")) on \(list("Resource"))\(conditionSuffix)" }

    /// Like ``summary``, for a resource's own policy.
    package var actionSummary: String { list("Action") + conditionSuffix }

    private var conditionSuffix: String { hasConditions ? ", under conditions" : "" }

    private func list(_ element: String) -> String {
        texts(element)?.joined(separator: ", ")
            ?? "everything but \((texts("Not" + element) ?? []).joined(separator: ", "))"
    }

    private static func values(_ value: JSONValue?) -> [JSONValue] {
        if case .array(let values)? = value { values } else { value.map { [$0] } ?? [] }
    }

    private func texts(_ name: String) -> [String]? { json[name].map { Self.values($0).compactMap(\.text) } }

    package func allows(_ action: String) -> Bool {
        func matches(_ pattern: String) -> Bool { Glob(pattern.lowercased()).overlaps(Glob(action.lowercased())) }
        return texts("Action")?.contains(where: matches) ?? !(texts("NotAction") ?? []).contains(where: matches)
    }

    /// Whether each of the statement's actions, in lower case and with its wildcards, passes the test.
    package func allowsOnly(_ isAccepted: (String) -> Bool) -> Bool {
        texts("Action")?.allSatisfy { isAccepted($0.lowercased()) } ?? false
    }

    package func isLimited(toResource arn: String) -> Bool { texts("Resource") == [arn] }

    package var hasConditions: Bool { json["Condition"] != nil }

    /// Whether the statement covers any secret that the ARN pattern matches. With `NotResource` it does, unless that
    /// lists this exact ARN.
    package func covers(_ arnPattern: String) -> Bool {
        guard let resources = texts("Resource") else { return texts("NotResource")?.contains(arnPattern) != true }
        // Fields that a short ARN omits match everything.
        return resources.contains { resource in
            zip(ARN.fields(ofPattern: resource), ARN.fields(ofPattern: arnPattern)).enumerated().allSatisfy {
                Glob($0 < 5 ? $1.0.lowercased() : $1.0).overlaps(Glob($1.1))
            }
        }
    }

    /// Whether this statement of a secret's policy names the user or role, one of the role's sessions, or everybody.
    /// Naming the account grants nothing by itself.
    package func namesPrincipal(_ arn: String) -> Bool {
        guard let principal = json["Principal"] else { return true }
        let sessionARNInfix = ARN(arn).flatMap {
            $0.resource.hasPrefix("role/") ? ":\($0.account):assumed-role/\($0.resourcePath.last ?? "")/" : nil
        }
        return Self.values(principal["AWS"] ?? principal).compactMap(\.text).contains { name in
            name == "*" || name == arn || sessionARNInfix.map { name.contains($0) } == true
        }
    }
}
