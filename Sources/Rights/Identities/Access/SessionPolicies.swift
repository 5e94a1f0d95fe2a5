package import Policies

extension AccountIdentities {
    /// What a managed policy means, for a session that is narrowed down to it.
    ///
    /// - Returns: Nil when it is gone or damaged: then nothing may be granted.
    package func policy(ofARN arn: String) -> Policy? {
        guard let record = try? record(ofPolicy: arn), let version = record.versions.first(where: { $0.number == record.defaultVersion }) else {
            return nil
        }
        return try? version.document.policy(for: .identity, arn: self.arn(of: record))
    }
}
