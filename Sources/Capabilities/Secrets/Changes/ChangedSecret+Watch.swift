package import API
package import AuditRecords
package import JSON
internal import KMS
internal import Keyring
internal import Policies
package import State

extension ChangedSecret: WatchableChange {
    package static var itemKind: ItemSelector.Kind { .secret }
    package var primaryRegion: String? { accessAttributes.primaryRegion }

    package func filterReadable(by permissions: CallerPermissions, _ call: Call) throws(APIError) -> ChangedSecret? {
        try call.filterReadable(self, by: permissions)
    }

    package func addAuditFields(to fields: inout AuditFields, in _: ARNScope) { fields.add(secret: arn) }

    package func write(to json: inout JSONWriter, in _: ARNScope) {
        json.member("ARN", arn.description)
        json.member("Name", arn.name.rawValue)
        json.member("ChangedDate", changedAt)
        guard !isDeleted else { return json.member("Deleted", true) }
        json.member("VersionId", ifPresent: versions.first { $0.labels.contains(.current) }?.id.rawValue)
        json.object("VersionIdsToStages") { json in
            for version in versions {
                json.name(version.id.rawValue)
                json.beginArray()
                for label in version.labels { json.string(label.rawValue) }
                json.endArray()
            }
        }
    }
}

extension Call {
    /// Filters the secret's versions to those that GetSecretValue would return to the caller, or would have returned
    /// before the deletion.
    ///
    /// Nothing is decrypted, and nothing is audited.
    ///
    /// - Returns: Nil if the caller may read none.
    fileprivate func filterReadable(_ secret: ChangedSecret, by permissions: CallerPermissions) throws(APIError)
        -> ChangedSecret?
    {
        let arn = secret.arn
        let address = SecretAddress(key: SecretKey(account: arn.account, name: arn.name), suffix: arn.suffix)
        let resource = Resource.secret(
            .local(address), id: arn.description,
            attributes: services.identities.attributes(of: secret.accessAttributes))
        func mayRead(_ selector: VersionSelector) throws(APIError) -> Bool {
            try AccessCheck(self, permissions, on: resource) { selector.condition($0) }.isAllowed(.getSecretValue)
        }
        guard !secret.versions.isEmpty else {
            guard mayUseDefaultKey(of: secret) else { return nil }
            for selector in [VersionSelector(), VersionSelector(label: .current)] where try mayRead(selector) {
                return secret
            }
            return nil
        }
        var filteredSecret = secret
        filteredSecret.versions = []
        for version in secret.versions {
            let defaultSelectors = version.labels.contains(.current) ? [VersionSelector()] : []
            let selectors =
                defaultSelectors + version.labels.map { VersionSelector(label: $0) } + [VersionSelector(id: version.id)]
            for selector in selectors where try mayRead(selector) {
                if try mayDecrypt(version, of: secret, by: permissions) { filteredSecret.versions.append(version) }
                break
            }
        }
        return filteredSecret.versions.isEmpty ? nil : filteredSecret
    }

    /// Checks permissions only, not the key's state: a disabled key may be enabled again.
    private func mayDecrypt(
        _ version: ChangedSecret.Version, of secret: ChangedSecret, by permissions: CallerPermissions
    )
        throws(APIError) -> Bool
    {
        guard let generation = KeyGeneration(reference: version.keyReference) else {
            return mayUseDefaultKey(of: secret)
        }
        guard let key = try services.keys.key(.key(generation.key)) else { return false }
        let primaryKeys = try services.primaryKeys(
            matching: key, in: secret.accessAttributes.standbyPrimaryRegion, named: secret.ownKeyName)
        let use = KeyUse(secret: secret.arn, version: version.id, primaryKeys: primaryKeys)
        return try KeyCheck(self, permissions, key, use).decide(.decrypt).isAllowed
    }

    private func mayUseDefaultKey(of secret: ChangedSecret) -> Bool {
        (try? checkDefaultKeyAccess(keyID: secret.defaultKeyName, of: secret.arn.account)) != nil
    }
}
