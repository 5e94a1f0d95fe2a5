package import API
internal import LMDB
internal import State

extension Call {
    /// Whether the caller may read the parameter and decrypt all its versions. Errors count as a denial.
    package func mayReadPlaintext(of id: ParameterID, by permissions: CallerPermissions) -> Bool {
        var call = self
        // Disables auditing, since the caller receives no value.
        call.state.audit = nil
        return (try? ParameterReader(call, permissions).canDecrypt(id)) == true
    }
}

extension ParameterReader {
    fileprivate func canDecrypt(_ id: ParameterID) throws -> Bool {
        var versionsByKey: [[String?]: ParameterVersion] = [:]
        let found: (ParameterRecord, ParameterAccessAttributes)? = try query { txn in
            guard let record = try call.store.parameters.parameter(id, in: txn) else { return nil }
            for number in record.retainedVersions {
                guard let version = try call.store.parameters.version(number, of: record, in: txn) else { continue }
                versionsByKey[[version.value.keyReference, version.settings.keyID]] = version
            }
            return (record, try call.store.parameters.accessAttributes(of: record, in: txn))
        }
        guard let (record, attributes) = found, try canRead(id, attributes) else { return false }
        for version in versionsByKey.values {
            _ = try readValue(
                version, of: record, arn: id.arn(in: call.services.scope), primaryRegion: attributes.primaryRegion,
                decrypts: true)
        }
        return true
    }
}
