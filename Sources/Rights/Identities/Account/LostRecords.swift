/// Support for salvage: names the IAM rows that were lost, and disables the identities that depended on them.
extension AccountIdentities {
    /// The name of the inline policy that disables a user or a role.
    package static let disablingPolicyName = "DisabledBySalvage"
    private static let disablingPolicy =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}"#

    /// The key of the row that records whether the account is disabled.
    package static var settingsRowKey: [UInt8] { RowKey(AccountSettingsRecord()).bytes }

    /// Describes a row's content, such as "user alice". Returns nil for rows whose loss needs no report.
    package static func describe(rowKey: [UInt8]) -> String? {
        guard let key = RowKey(rowKey) else { return nil }
        let kind: String? =
            switch key.kind {
            case .user: "user"
            case .group: "group"
            case .role: "role"
            case .policy: "policy"
            case .instanceProfile: "instance profile"
            case .openIDProvider, .providerKeys: "OpenID Connect provider"
            case .grant: "grant to people with the key"
            case .grantRevocation: "revocation of a file's grant with the key"
            case .account, .lastUse: nil
            }
        return kind.map { "\($0) \(key.sortKey.text)" }
    }

    /// Disables each user and role that refers to a missing policy, group or boundary, since that might have contained
    /// a Deny. Removes the dangling references.
    ///
    /// - Returns: The ARNs of the disabled identities.
    package mutating func disableIncompleteIdentities() -> [String] {
        var incompleteGroupIDs: Set<String> = []
        for var group in Array(groups.all) where dropMissingPolicies(of: &group) {
            incompleteGroupIDs.insert(group.id)
            put(group)
        }
        var disabledARNs: [String] = []
        for var user in Array(users.all) {
            let hasIncompleteGroup = user.groups.contains { groups[id: $0] == nil || incompleteGroupIDs.contains($0) }
            user.groups.removeAll { groups[id: $0] == nil }
            if let arn = disableIfIncomplete(user, hasIncompleteGroup: hasIncompleteGroup) { disabledARNs.append(arn) }
        }
        for role in Array(roles.all) {
            if let arn = disableIfIncomplete(role, hasIncompleteGroup: false) { disabledARNs.append(arn) }
        }
        for var profile in Array(instanceProfiles.all) where profile.role.map({ roles[id: $0] == nil }) == true {
            profile.role = nil
            put(profile)
        }
        return disabledARNs
    }

    /// - Returns: The identity's ARN if it was disabled, because it had a dangling reference or `hasIncompleteGroup`
    ///   was set.
    private mutating func disableIfIncomplete(_ original: some BoundaryHolding, hasIncompleteGroup: Bool) -> String? {
        var identity = original
        let isBoundaryMissing = identity.boundary.map { policyRecord(policyID: $0) == nil } ?? false
        if isBoundaryMissing { identity.boundary = nil }
        guard dropMissingPolicies(of: &identity) || isBoundaryMissing || hasIncompleteGroup else { return nil }
        identity.inlinePolicies.removeAll { $0.name == Self.disablingPolicyName }
        identity.inlinePolicies.append(
            InlinePolicy(name: Self.disablingPolicyName, document: PolicyDocument(Self.disablingPolicy)))
        put(identity)
        return arn(of: identity)
    }

    /// - Returns: Whether any attached policy was missing.
    private func dropMissingPolicies(of holder: inout some PolicyHolding) -> Bool {
        let count = holder.attachedPolicies.count
        holder.attachedPolicies.removeAll { policyRecord(policyID: $0) == nil }
        return holder.attachedPolicies.count < count
    }
}
