internal import API
internal import Operator

/// Tells the kernel which permission a caller needs to see a finding about a secret.
final class SecretFindingPermissions: DescribePermissionSource {
    func permission(toDescribe arn: String, _ call: Call) -> (action: String, resource: Resource)? {
        guard arn.contains(":secretsmanager:"), let target = try? call.target(arn) else { return nil }
        return ("secretsmanager:DescribeSecret", .secret(target, id: arn))
    }

    func everySecond() {}
}
