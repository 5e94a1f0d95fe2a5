internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import JSON
internal import SecretReader

extension SingleSecretClient {
    /// Names the followers that a write of another login has left behind. Only a rotation writes them, since nothing has
    /// checked that login yet.
    func warnOfFollowers(of name: String, arn: String) async {
        guard client.loginRule == nil || hasWrittenDuringLockout,
            (try? await client.lacksPermission("conclave:DescribeRotation", on: arn)) == false,
            let rotation = try? await client.callConclave("DescribeRotation", ["SecretId": arn]),
            case let followers = rotation.list("Followers").compactMap(\.text), !followers.isEmpty
        else { return }
        FileHandles.warn(
            "the followers of \(name) keep their login: \(followers.joined(separator: ", ")). If you have "
                + "changed it, run 'conclave secret rotate \(name)\(ConnectionFlags().suffix)' now, which updates them."
        )
    }
}
