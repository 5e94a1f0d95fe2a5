internal import API
internal import Access
internal import CommandLine
internal import IAM
internal import Identities
internal import Policies
internal import State

/// Finds the request, or else the narrowest grant, that gives a person a missing right.
struct GrantAdvisor {
    private static let teamNotesMax = 5

    let explainer: DecisionExplainer

    private var caller: QueriedCaller { explainer.caller }
    private var request: AccessRequest {
        AccessRequest(
            caller: .roleSession(arn: caller.principal.arn, roleID: nil), action: explainer.action,
            resource: explainer.resource.name)
    }

    /// Nil if neither would help.
    var step: Advice? {
        let identities = caller.account.identities
        guard caller.isPerson, !caller.isDerivedFromSignIn,
            identities.grantRole == nil || identities.grantsCount(inRole: caller.principal.ownerID)
        else { return nil }
        let grant = narrowestGrant
        if let command = grant.flatMap(requestCommand)
            ?? caller.grants?.requestCommand(for: request, context: explainer.conditionValue)
        {
            return Advice(kind: .request, text: "They can request it: " + command)
        }
        guard let grant else { return nil }
        let person = caller.person?.identity
        let name = person.map { $0.email ?? AccessGrant.Grantee.person(subject: $0.subject).name } ?? "PERSON"
        let options = "--person \(name.asShellWord) --\(grant.access) \(grant.pattern.text.asShellWord)"
        return Advice(kind: .grant, text: "Grant it: conclave access grant " + options)
    }

    /// For a person whose teams are unknown, names some grants to teams that would make a new one unnecessary.
    var teamNotes: [String] {
        guard caller.principal.session?.signIn?.id.isEmpty == true, let person = caller.person?.identity,
            person.teams.isEmpty, let needed = narrowestGrant
        else { return [] }
        return caller.account.identities.allGrants.filter {
            $0.grantee.kind == .team && $0.issuer == person.issuer && $0.covers(needed.access, on: needed.pattern)
                && !$0.hasExpired(at: caller.now.millisecondsSince1970 / 1_000)
        }.sorted { $0.right < $1.right }.prefix(Self.teamNotesMax).map {
            "If \($0.label) is theirs, ask again with --context \("groups=\($0.grantee.name)".asShellWord)"
        }
    }

    private var narrowestGrant: SecretGrant? {
        let arn = explainer.encryptedItem?.arnPattern ?? request.resource.text
        let wildcard = request.action.name != "ssm:GetParametersByPath" ? "" : arn.hasSuffix("/") ? "*" : "/*"
        guard let pattern = SecretPattern(arn: arn + wildcard) else { return nil }
        let partition = caller.account.identities.partition
        return [SecretGrant.Access.read, .write].map {
            SecretGrant(access: $0, pattern: pattern, partition: partition, account: caller.principal.account)
        }.first { grant in
            guard let policy = try? Policy(stored: grant.document, for: .identity) else { return false }
            let policies = CallerPolicies(identity: PolicySet([policy]))
            return policies.decide(request, context: explainer.conditionValue).isAllowed
        }
    }

    /// Returns the command that requests exactly this access, if a grant on request covers it.
    private func requestCommand(for needed: SecretGrant) -> String? {
        let hasSecondFactor = explainer.conditionValue(.known(.multiFactorAuthPresent)) == .flag(true)
        let isCovered = caller.grants?.requestable.map(\.grant).contains {
            $0.covers(needed.access, on: needed.pattern) && (hasSecondFactor || !$0.requiresSecondFactor)
                && !$0.hasExpired(at: caller.now.millisecondsSince1970 / 1_000)
        }
        let option = needed.access == .write ? " --write" : ""
        return isCovered == true ? "conclave access request '\(needed.pattern.text)'\(option) --reason TEXT" : nil
    }
}
