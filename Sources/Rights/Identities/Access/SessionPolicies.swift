package import Policies

extension AccountIdentities {
    /// Parses a managed policy that is used as a session policy.
    ///
    /// - Returns: Nil if the policy is missing or corrupt; all access must then be denied.
    package func policy(ofARN arn: String) -> Policy? {
        guard let record = try? policyRecord(ofPolicy: arn),
            let version = record.versions.first(where: { $0.number == record.defaultVersion })
        else {
            return nil
        }
        return try? version.document.policy(for: .identity, arn: self.arn(of: record))
    }
}
