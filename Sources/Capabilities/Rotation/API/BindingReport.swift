internal import API
internal import JSON
internal import LMDB
internal import Policies
internal import RotationClient
internal import Secrets
internal import State

extension Call {
    /// Returns the secret's binding if the caller could read it from the secrets that hold the login.
    func visibleBinding(of report: RotationReport) throws(APIError) -> BoundLogin? {
        guard let login = report.rotation.settings?.boundLogin else { return nil }
        let record = report.record
        let siblings = try store.runQuery { try $0.rotations.siblingsOfBoundLogin(of: record) }
        guard let siblings else { return nil }
        let keys = [record.key] + siblings.map { SecretKey(account: record.account, name: $0) }
        return keys.allSatisfy { mayRead(SecretAddress(key: $0, suffix: nil)) } ? login : nil
    }

    /// Whether GetSecretValue would return the current value. Decrypts nothing, and so is no read in the audit trail.
    func mayRead(_ address: SecretAddress) -> Bool { (try? checkRead(of: address)) == true }

    private func checkRead(of address: SecretAddress) throws -> Bool {
        guard let attributes = try store.secrets.accessAttributes(of: address),
            case .success(let stored) = try store.secrets.value(at: address, VersionSelector(label: .current))
        else { return false }
        let resource = Resource.secret(
            .local(SecretAddress(key: attributes.arn.secretKey, suffix: attributes.arn.suffix)),
            id: attributes.arn.description,
            attributes: services.identities.attributes(of: attributes))
        try services.authorizer.check(resource, self) {
            $0 == .known(.versionStage) ? .text(StagingLabel.current.rawValue) : nil
        }.require(Action("secretsmanager:GetSecretValue"))
        var unaudited = self
        unaudited.state.audit = nil
        _ = try unaudited.material(of: stored.version)
        return true
    }
}

extension RotationQueries {
    /// Returns the other secrets that the binding repeats; nil if the function is no longer one that uses a binding,
    /// or its variables are unreadable.
    fileprivate func siblingsOfBoundLogin(of record: SecretRecord) throws -> [SecretName]? {
        let function = try store.environment.read { txn -> LambdaFunction? in
            let rotation = try rotation(of: record, in: txn)
            guard try rotatesSharedLogin(rotation, in: txn), let source = rotation.functionSource else { return nil }
            return try self.function(of: source, in: txn)
        }
        guard let function,
            let variables = try function.content.environmentKey.map({ try $0.variables(of: function.arn, in: store) })
                ?? function.content.environment
        else { return nil }
        return (try? LoginShape(variables: variables))?.siblings.compactMap { SecretName($0) }
    }
}
