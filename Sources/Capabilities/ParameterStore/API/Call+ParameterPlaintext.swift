package import API
internal import KMS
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

    /// Whether the caller may read the parameter and use the key of its current version. It decrypts no value.
    /// For a parameter that does not exist, the right to its name decides.
    package func mayReadCurrentValue(of id: ParameterID, by permissions: CallerPermissions) throws(APIError) -> Bool {
        let reader = ParameterReader(self, permissions)
        let parameters = store.parameters
        let found: (ParameterVersion?, ParameterAccessAttributes)? = try reader.query { txn in
            guard let record = try parameters.parameter(id, in: txn) else { return nil }
            let version = try parameters.version(record.retainedVersions.upperBound, of: record, in: txn)
            return (version, try parameters.accessAttributes(of: record, in: txn))
        }
        let (version, attributes) = found ?? (nil, ParameterAccessAttributes())
        guard try reader.canRead(id, attributes) else { return false }
        guard let version, let generation = version.value.generation else { return true }
        let material = try? material(
            of: .key(generation.key), generation, for: .decrypt, parameter: id.arn(in: services.scope),
            primaryRegion: attributes.primaryRegion, keyName: version.settings.keyID, permissions)
        return material != nil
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
