internal import CommandLine
internal import API
internal import AccessRequests
internal import Encodings
internal import IAM
internal import KMS
internal import Operator
internal import Policies
internal import Replicas
internal import Rotation
internal import Secrets
internal import SecretsManager

/// The action of an access query, resolved against the node's operations.
struct QueriedAction {
    /// Actions that are not operations themselves but are checked as part of others.
    private static let permissionOnlyActions: Set<String> = ["iam:passrole", "sts:tagsession", "sts:setsourceidentity"]
    /// The two actions that ReEncrypt needs.
    private static let reEncryptActions = [
        "kms:reencryptfrom": "kms:ReEncryptFrom", "kms:reencryptto": "kms:ReEncryptTo",
    ]
    private static let secretsManagerActions = Service.secretsManager.operations.map {
        Action("secretsmanager:\($0.name)")
    }
    /// Operations that do not target a specific secret or key (iam.md section 7).
    private static let accountLevelOperations: Set<String> = [
        "ListSecrets", "GetRandomPassword", "BatchGetSecretValue", "CreateKey", "ListKeys", "ListAliases",
        "ListRetirableGrants", "GenerateRandom",
    ]

    let action: Action
    let service: String
    /// Nil if the action is not an operation of this server.
    private let operation: (any Operation.Type)?

    /// - Parameter text: The action with or without its service prefix, such as `GetSecretValue` or `get-secret-value`.
    /// - Parameter resource: Selects the service if several have an action of that name.
    /// - Parameter services: The services that this node offers.
    init(_ text: String, on resource: String, among services: [Service]) throws(CommandFailure) {
        let parsedName = ActionName(text)
        let text =
            parsedName.service == nil ? Self.addingServicePrefix(parsedName.name, on: resource, among: services) : text
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        let characters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-")
        if parts.count == 1, !text.isEmpty, text.utf8.allSatisfy(characters.contains) {
            let advice =
                Self.suggestion(for: parsedName, among: services)
                ?? "write it as policies do, like secretsmanager:GetSecretValue"
            throw CommandFailure("there is no action '\(text)': \(advice)")
        }
        guard parts.count == 2, parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy(characters.contains) }) else {
            throw CommandFailure(
                "'\(text)' is not one action: write it as policies do, like secretsmanager:GetSecretValue")
        }
        let name = parsedName.name.lowercased()
        service = parts[0].lowercased()
        guard name != "assumerolewithwebidentity" else {
            throw CommandFailure(
                "\(text) is called with an identity provider's token, by nobody who has an ARN: read the role's trust policy, or ask about a "
                    + "person with --action SignIn")
        }
        guard name != "retiregrant" else {
            throw CommandFailure(
                "\(text) is decided by the grant: 'conclave with aws kms list-grants' shows its retiring principal, its issuer and its grantee"
            )
        }
        let matchingServices = services.filter { [service] in $0.name == service }
        operation = matchingServices.flatMap(\.operations).first { $0.action.lowercased() == name }
        let reEncryptAction = Self.reEncryptActions[text.lowercased()]
        guard
            matchingServices.isEmpty || operation != nil || reEncryptAction != nil
                || Self.permissionOnlyActions.contains(text.lowercased())
        else {
            throw CommandFailure(
                "\(service) has no action '\(parts[1])': \(Self.suggestion(for: parsedName, among: matchingServices) ?? "check the spelling")"
            )
        }
        action = Action(operation.map { [service] in "\(service):\($0.action)" } ?? reEncryptAction ?? text)
    }

    private static func suggestion(for parsedName: ActionName, among services: [Service]) -> String? {
        let nearest = parsedName.suggestions(among: services.flatMap(\.operations).map { $0.action })
        return nearest.isEmpty ? nil : "did you mean \(nearest.joined(separator: " or "))?"
    }

    /// Adds the service prefix. If several services have the action, prefers the resource's service, then Secrets
    /// Manager, then the first match.
    private static func addingServicePrefix(_ name: String, on resource: String, among services: [Service]) -> String {
        let actions = ([Service.secretsManager] + services).flatMap { service in
            service.operations.map { "\(service.name):\($0.action)" }
        }
        let all = actions + permissionOnlyActions + reEncryptActions.values
        let candidates = all.filter { $0.lowercased().hasSuffix(":" + name.lowercased()) }
        let service = resource.hasPrefix("alias/") ? Service.kms.name : ARN(resource)?.service ?? ""
        return candidates.first { $0.hasPrefix(service + ":") } ?? candidates.first ?? name
    }

    /// Returns a statement's actions that look like Secrets Manager's but do not exist. Like AWS, Conclave accepts such
    /// a policy. No other service has "secret" in its name.
    static func misspelledActions(in statement: Explanation.Statement) -> [String] {
        statement.actions(notMatching: secretsManagerActions).filter { $0.prefix { $0 != ":" }.contains("secret") }
    }

    var isSecretsManagerAction: Bool { service == Service.secretsManager.name }
    /// Whether the action targets a secret that must be named.
    var needsSecret: Bool { operation is any SecretIDOperation.Type }
    /// Whether policies can allow the action only on `*`.
    var isAccountLevel: Bool {
        service != Service.lambda.name && operation.map { Self.accountLevelOperations.contains($0.name) } ?? false
    }
    /// Whether the action always reads or writes a secret value.
    var needsValue: Bool { readsValue || action.name == "secretsmanager:PutSecretValue" }
    var readsValue: Bool { operation is GetSecretValue.Type }
    /// Whether the action creates the secret that it names.
    var createsSecret: Bool { action.name == "secretsmanager:CreateSecret" }
    /// The AWS action whose Deny also blocks this action, as ``Call/requireNoDeny(of:condition:)`` enforces for real
    /// calls.
    var awsCounterpart: Action? {
        if operation is SearchSecrets.Type { return Action("secretsmanager:ListSecrets") }
        if action.name == "conclave:SearchParameters" { return Action("ssm:DescribeParameters") }
        if operation is AbandonRotation.Type { return Action("secretsmanager:\(CancelRotateSecret.name)") }
        return operation is RetryRotation.Type || operation is TestRotation.Type
            ? Action("secretsmanager:\(RotateSecret.name)") : nil
    }
    /// A second action that the call always needs on the same resource. It mirrors
    /// ``Operation/additionalPermissions(_:_:)`` of the operation.
    var additionalAction: String? {
        if action.name == "conclave:PutAccessGrant" { return "iam:PutRolePolicy" }
        if action.name == "conclave:DeleteAccessGrant" { return "iam:DeleteRolePolicy" }
        if action.name == "conclave:ApplyAccessGrant" { return "conclave:ListAccessGrants" }
        if operation is ValidateResourcePolicy.Type { return "secretsmanager:\(PutResourcePolicy.name)" }
        return operation is AssociateCrossAccountReplica.Type ? "secretsmanager:\(GetSecretValue.name)" : nil
    }
    /// Like ``additionalAction``, but includes an action that only some resources need.
    func additionalAction(on resource: QueriedResource) -> String? {
        action.name == "secretsmanager:StopReplicationToReplica" && resource.primaryRegion != nil
            ? "secretsmanager:\(GetSecretValue.name)" : additionalAction
    }
    /// Whether only callers with a long-term access key can perform the action.
    var needsLongTermKey: Bool { opensOwnSession || operation is GetFederationToken.Type }
    var needsNoPermission: Bool { opensOwnSession || action.name == "secretsmanager:HoldSecrets" }
    private var opensOwnSession: Bool { operation is GetSessionToken.Type || operation is GetConsoleSession.Type }
    /// Whether only an explicit Deny refuses the action. Most of these authorize their results secret by secret.
    var isAllowedUnlessDenied: Bool {
        [
            "conclave:CompareSecretAccess", "conclave:ConfirmRevocation", "conclave:ListMissingRights",
            "conclave:SearchParameters",
            "conclave:SearchSecrets", "conclave:WatchSecrets",
        ]
        .contains(action.name) || concernsAccessRequests
    }

    /// Whether grants and teams decide about the action.
    var concernsAccessRequests: Bool { AccessRequestsCapability.operations.contains { $0 == operation } }
    /// Whether a role's trust policy decides when the action targets that role.
    var usesTrustPolicy: Bool {
        ["sts:assumerole", "sts:tagsession", "sts:setsourceidentity"].contains(action.name.lowercased())
    }
    /// Whether the action assumes a role, which the role's trust policy must allow.
    var assumesRole: Bool { action.name == "sts:AssumeRole" }
}
