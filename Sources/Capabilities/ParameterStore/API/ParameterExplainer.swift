internal import CommandLine
internal import API
internal import KMS
internal import LMDB
internal import Operator
internal import Policies
internal import Secrets
internal import State

/// Describes how access to parameters is authorized, for `conclave access explain` and for deciding who may see
/// findings.
final class ParameterExplainer: ResourceExplainer, DescribePermissionSource {
    let service = Service.parameterStore.name
    private let store: StateStore

    init(store: StateStore) { self.store = store }

    func everySecond() {}

    /// DescribeParameters reveals everything that a finding does, so its permission is the one required.
    func permission(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)? {
        guard arn.hasPrefix(store.scope.parameterARN(account: call.account, "/")), let id = ParameterID(arn: arn),
            (try? call.items.includes(ItemSelector(.parameter, id.resource))) == true
        else { return nil }
        return ("ssm:\(DescribeParameters.name)", .any)
    }

    func resource(named text: String, for action: Action, of owner: IdentityCache.Account) throws
        -> ResourceAccessDetails
    {
        let account = owner.basis.account
        guard action.name != "ssm:\(DescribeParameters.name)" else {
            throw CommandFailure("\(action.name) concerns no parameter in particular: ask with --resource '*'")
        }
        let scope = store.scope
        let arnPrefix = store.scope.parameterARN(account: account, "/")
        let nameOrARN = String(text.trimmingPrefix("ssm:"))
        let arn = nameOrARN.hasPrefix("arn:") ? nameOrARN : arnPrefix + nameOrARN.trimmingPrefix("/")
        guard let name = action == .getParametersByPath ? ResourceName(parameterPath: arn) : ResourceName(arn: arn)
        else {
            throw CommandFailure("'\(text)' is neither the name nor the ARN of a parameter")
        }
        var resource = ResourceAccessDetails(
            name: name, arn: arn, requestConditionKeys: [.overwrite, .policies, .recursive])
        resource.conditions = { $0 == .known(.removesProtection) ? .flag(false) : nil }
        guard arn.hasPrefix(arnPrefix) else {
            resource.blocker = (
                "Parameters can only be reached from their own account and region.",
                "Name a parameter of the account \(account) in the region \(scope.region)."
            )
            return resource
        }
        let path = "/" + arn.dropFirst(arnPrefix.count)
        if action == .getParametersByPath {
            resource.item = ParameterPath(path).map {
                ItemSelector(.parameter, ResourceKey(account: account, name: $0.prefix), match: .prefix)
            }
            resource.caveat =
                "The answer leaves out each parameter on which a policy denies this action, ssm:GetParameter or ssm:GetParameters."
                + " With decryption, the call also needs kms:Decrypt on the key of each parameter that it returns."
        } else if let secret = SecretParameter(path) {
            resource.dependentPermission = ("secretsmanager:GetSecretValue", secret.secretID)
            if let address = SecretIdentifier(secret.secretID, in: scope).address(for: account) {
                resource.primaryRegion = try store.secrets.accessAttributes(of: address)?.standbyPrimaryRegion
            }
        } else if let name = try? ParameterName(path), path.utf8.count <= ParameterName.byteCountMax {
            resource.item = ItemSelector(.parameter, ParameterID(account: account, name: name).resource)
            guard let record = try store.parameters.parameter(ParameterID(account: account, name: name)) else {
                resource.caveat =
                    "The account \(account) has no parameter '\(name.displayName)' now. One of that name may have tags that change the answer."
                return resource
            }
            let removesProtection = try Action.deletions.contains(action) && record.isProtected(in: owner, store)
            resource.conditions = { key in
                key == .known(.removesProtection) ? .flag(removesProtection) : record.tags.condition(ofParameter: key)
            }
            resource.primaryRegion = try store.environment.read { txn in
                try store.parameters.primaryRegion(of: record, in: txn)
            }
            resource.encryptionKey = key(of: record.currentVersion, arn, for: action)
            if resource.encryptionKey?.action == .decrypt,
                record.withheldVersions.contains(record.currentVersion.number)
            {
                resource.blocker = (
                    "This standby replica has no usable counterpart of its primary's KMS key.",
                    "Fix the cause that 'conclave status' shows in the primary's region."
                )
            }
        } else {
            throw CommandFailure("'\(text)' is neither the name nor the ARN of a parameter")
        }
        return resource
    }

    private func key(of version: ParameterVersion, _ arn: String, for action: Action) -> ResourceAccessDetails
        .EncryptionKey?
    {
        guard let generation = version.value.generation else { return nil }
        let context = EncryptionContext(parameter: arn).pairs
        if [.getParameter, .getParameters, .getParameterHistory].contains(action) {
            return ResourceAccessDetails.EncryptionKey(
                name: generation.key.arn(in: store.scope), action: .decrypt, encryptionContext: context,
                displayName: "the parameter's key")
        }
        guard action.name == "ssm:\(PutParameter.name)", let name = version.settings.keyID else { return nil }
        return ResourceAccessDetails.EncryptionKey(
            name: name, action: version.settings.keyAction, encryptionContext: context,
            displayName: "the parameter's key")
    }
}
