internal import JSON
internal import Policies
internal import State

/// Rewrites a secret's stored policy for a copy under another name.
///
/// A Deny whose `Resource` selects the original gets `"Resource": "*"`. In a secret's own policy that means just this
/// secret, so the statement holds for an ARN that is not known yet.
package struct CopiedPolicy {
    private enum Coverage { case always, never, dependsOnCaller }

    private let text: String
    private let document: JSONValue
    /// The original's ARN, and for a standby replica also its primary's.
    private let names: [ResourceName]

    /// Fails if the secret has no policy.
    package init?(of secret: SecretAccessAttributes) {
        self.init(secret.policy, of: secret.arn, primaryRegion: secret.standbyPrimaryRegion)
    }

    package init?(_ text: String?, of arn: SecretARN, primaryRegion: String? = nil) {
        guard let text, let document = try? JSONReader.read(text.utf8.span.bytes),
            let name = ResourceName(arn: arn.description)
        else { return nil }
        self.text = text
        self.document = document
        names = [name] + (primaryRegion.map { [name.inRegion($0)] } ?? [])
    }

    /// A policy of only the Deny statements that concern the original; nil if there are none.
    package var denies: String? {
        let kept = statements.filter { Self.isDeny($0) && coverage(of: $0) != .never }
        return kept.isEmpty ? nil : text(with: kept.map { rewritten($0) ?? $0 })
    }

    /// The policy with all its statements. The text is unchanged if no Deny needs rewriting.
    package var whole: String {
        let changes = statements.map(rewritten)
        return changes.allSatisfy { $0 == nil } ? text : text(with: zip(changes, statements).map { $0 ?? $1 })
    }

    private var statements: [JSONValue] {
        if case .array(let all)? = document["Statement"] { all } else { document["Statement"].map { [$0] } ?? [] }
    }

    private static func isDeny(_ statement: JSONValue) -> Bool { statement["Effect"]?.text == "Deny" }
    private static func isResource(_ member: JSONMember) -> Bool { ["Resource", "NotResource"].contains(member.name) }

    /// - Returns: Nil if the statement stays as it is.
    private func rewritten(_ statement: JSONValue) -> JSONValue? {
        guard Self.isDeny(statement), statement["Resource"]?.text != "*", coverage(of: statement) == .always,
            case .object(let members) = statement
        else { return nil }
        return .object(members.map { Self.isResource($0) ? JSONMember(name: "Resource", value: .string("*")) : $0 })
    }

    /// Evaluates the statement's resources alone, as an Allow of every action.
    private func coverage(of statement: JSONValue) -> Coverage {
        guard case .object(let members) = statement else { return .never }
        let allowAll = [
            JSONMember(name: "Effect", value: .string("Allow")), JSONMember(name: "Action", value: .string("*")),
        ]
        guard
            let probe = try? Policy(
                stored: text(with: [.object(allowAll + members.filter(Self.isResource))]), for: .identity)
        else { return .dependsOnCaller }
        let results = names.map { name in
            let request = AccessRequest(
                caller: .identity(arn: "arn:aws:iam::\(name.account):user/any", id: nil),
                action: Action("secretsmanager:\(GetSecretValue.name)"), resource: name)
            return CallerPolicies(identity: PolicySet([probe]))
                .conditionalAccess(of: request, resourcePolicy: nil, isUnknown: { _ in true }, context: { _ in nil })
        }
        return results.contains(where: \.isCertain)
            ? .always : results.contains(where: \.isPossible) ? .dependsOnCaller : .never
    }

    private func text(with statements: [JSONValue]) -> String {
        JSONWriter.text { json in
            json.member("Version", ifPresent: document["Version"]?.text)
            json.member("Statement", value: .array(statements))
        }
    }
}
