package import API
internal import Explain
package import Identities
internal import LMDB
internal import Policies
internal import RotationClient
internal import Secrets
package import State

/// Everything besides grants and the root that gives access to an account's secrets and parameters, or can lead to it.
/// `conclave apply`, `access list` and the console all show this inventory.
///
/// Only the text of Allow statements is examined, and any action that is not known to be harmless counts. KMS keys are
/// left out, since the use of a key opens no secret or parameter by itself.
package struct OtherRights {
    /// The number of sentences in a response.
    package static let listedCountMax = 1_000

    /// How the actions begin that show only names and settings.
    private static let harmlessPrefixes = [
        "cloudtrail:lookupevents", "conclave:checkstandby", "conclave:describe", "conclave:explainaccess",
        "conclave:getauditcost", "conclave:getclusterstatus", "conclave:getsecretusage", "conclave:getstatus",
        "conclave:list", "conclave:search", "conclave:verifyaudittrail", "iam:get", "iam:list",
        "iam:simulate", "kms:describe", "kms:list", "lambda:list", "secretsmanager:describe",
        "secretsmanager:getrandompassword", "secretsmanager:getresourcepolicy", "secretsmanager:list", "ssm:describe",
        "ssm:list", "sts:getcalleridentity",
    ]
    private static let functionActions = [
        "secretsmanager:getsecretvalue", "secretsmanager:putsecretvalue", "secretsmanager:updatesecretversionstage",
        "kms:decrypt", "kms:generatedatakey",
    ]
    private static let runnerActions = [
        "conclave:receiveinvocations", "conclave:getfunctioncode", "conclave:completeinvocation",
    ]
    /// What a new runner needs, on its own user, to replace the key from its token.
    private static let enrollmentActions = ["iam:createaccesskey", "iam:deleteaccesskey", "iam:deleteuserpolicy"]

    /// The policies of roles, users and groups, and a sentence for each.
    package private(set) var policies: [(source: PolicySource, text: String)] = []
    /// A sentence for each secret or role whose own policy lets others in.
    package private(set) var resources: [String] = []
    /// A sentence for each function's role and each runner that has only the rights that Conclave gives to those.
    package private(set) var serviceRoles: [String] = []

    /// - Parameter call: Nil on the admin socket. A caller who may not list secrets learns only their number.
    package init(_ identities: AccountIdentities, in store: StateStore, for call: Call?) throws {
        var listedServiceRoles: Set<String> = []
        for (source, document) in identities.otherPolicies {
            let statements = Self.statementsGivingAccess(in: document)
            guard !statements.isEmpty else { continue }
            let isShared = source.holderKind == "role" && source.holderName.lowercased() == AccessGrant.roleName
            if let purpose = Self.servicePurpose(of: source, statements, in: identities) {
                // A runner has a policy for each of its functions.
                let sentence = "the \(source.holderKind) \(source.holderName) \(purpose)"
                if listedServiceRoles.insert(sentence).inserted { serviceRoles.append(sentence) }
            } else {
                policies.append((source, source.policyLabel + (isShared ? ", which all people share" : "")))
            }
        }
        resources = try ResourceAllows(identities: identities, store: store).trustingRoleARNs().sorted().map {
            "the trust policy of \($0), which names \(AccessGrant.roleName) or everybody"
        }
        let secrets = try Self.sharedSecretARNs(of: identities, in: store)
        guard !secrets.isEmpty else { return }
        let listAction = Action("secretsmanager:ListSecrets")
        if try call.map({ try $0.services.authorizer.check(.any, $0).isAllowed(listAction) }) ?? true {
            resources += secrets.map { "the policy of the secret \($0)" }
        } else {
            resources.append("the policies of secrets (\(secrets.count)); to see their names, get \(listAction.name)")
        }
    }

    /// Returns the first ``listedCountMax`` sentences, and one that counts the rest.
    package static func shortened(_ sentences: [String]) -> [String] {
        let restCount = sentences.count - listedCountMax
        return restCount > 0 ? sentences.prefix(listedCountMax) + ["and \(restCount) more"] : sentences
    }

    private static func isHarmless(_ action: String) -> Bool { harmlessPrefixes.contains { action.hasPrefix($0) } }

    static func statementsGivingAccess(in document: String) -> [AllowStatement] {
        AllowStatement.all(in: document).filter { !$0.allowsOnly(isHarmless) }
    }

    /// Returns nil unless the policy is one that Conclave writes for a function or a runner.
    private static func servicePurpose(
        of source: PolicySource, _ statements: [AllowStatement], in identities: AccountIdentities
    ) -> String? {
        func allowOnly(_ actions: [String]) -> Bool {
            statements.allSatisfy { $0.allowsOnly { actions.contains($0) || isHarmless($0) } }
        }
        guard let holder = source.holder, let arn = try? identities.identity(of: holder).arn else { return nil }
        // A runner gets the sessions of functions, so its rights must not pass for all who can assume a role.
        if source.holderKind == "user", allowOnly(runnerActions) { return "runs functions" }
        if source.policyName == "enrollment", allowOnly(enrollmentActions),
            statements.allSatisfy({ $0.isLimited(toResource: arn) })
        {
            return "may replace its own key, as a new runner does"
        }
        guard arn.hasSuffix(":role\(RotationRole.path)\(source.holderName)"),
            source.policyName == RotationRole.policyName, allowOnly(functionActions),
            let trust = identities.roleAndTrustPolicy(ofRole: source.holderName)?.policy,
            trust.withoutDenies.namedPrincipals == [.service("lambda.amazonaws.com")]
        else { return nil }
        return "belongs to a rotation function"
    }

    /// Returns the secrets whose policies give access to anybody but the account, which by itself allows nothing.
    private static func sharedSecretARNs(of identities: AccountIdentities, in store: StateStore) throws -> [String] {
        let root = "arn:\(identities.partition):iam::\(identities.account):root"
        let ownAccount: [NamedPrincipal] = [.account(identities.account), .arn(root)]
        let rows = try store.withIndex(AllowedPrincipal<SecretPolicies>.self) { index, txn in
            var keys: Set<[UInt8]> = []
            for (group, entries) in index.entries where !ownAccount.contains(group.principal) {
                for entry in entries { keys.insert(entry.key) }
            }
            var rows: Set<[UInt8]> = []
            for key in keys {
                let document = try SecretPolicies.policies(inRow: key, of: store, txn).first?.text ?? ""
                if !statementsGivingAccess(in: document).isEmpty { rows.insert(key) }
            }
            return rows
        }
        guard !rows.isEmpty else { return [] }
        return try store.secrets.arns(ofPolicyRows: rows).values.map { "\($0)" }.filter {
            ResourceName(arn: $0)?.account == identities.account
        }.sorted()
    }
}
