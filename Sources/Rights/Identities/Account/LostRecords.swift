/// Salvage support: handles an account's lost rows.
extension AccountIdentities {
    /// The name of the inline policy that disables a user or a role.
    package static let lockPolicyName = "DisabledBySalvage"
    private static let lockPolicy =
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
            case .account, .lastUse: nil
            }
        return kind.map { "\($0) \(key.sortKey.text)" }
    }

    /// Disables each user and role that refers to a missing policy, group or boundary, since that might have contained
    /// a Deny. Removes the dangling references.
    ///
    /// - Returns: The ARNs of the disabled identities.
    package mutating func disableIncompleteIdentities() -> [String] {
        var incompleteGroups: Set<String> = []
        for var group in Array(groups.all) where dropMissingPolicies(of: &group) {
            incompleteGroups.insert(group.id)
            put(group)
        }
        var disabled: [String] = []
        for var user in Array(users.all) {
            let hasIncompleteGroup = user.groups.contains { groups[id: $0] == nil || incompleteGroups.contains($0) }
            user.groups.removeAll { groups[id: $0] == nil }
            if let arn = disable(user, if: hasIncompleteGroup) { disabled.append(arn) }
        }
        for role in Array(roles.all) { if let arn = disable(role, if: false) { disabled.append(arn) } }
        for var profile in Array(instanceProfiles.all) where profile.role.map({ roles[id: $0] == nil }) == true {
            profile.role = nil
            put(profile)
        }
        return disabled
    }

    /// - Returns: The identity's ARN if it was disabled, because it had a dangling reference or `isIncomplete` was set.
    private mutating func disable(_ found: some BoundaryHolding, if isIncomplete: Bool) -> String? {
        var identity = found
        let isBoundaryMissing = identity.boundary.map { record(policyID: $0) == nil } ?? false
        if isBoundaryMissing { identity.boundary = nil }
        guard dropMissingPolicies(of: &identity) || isBoundaryMissing || isIncomplete else { return nil }
        identity.inlinePolicies.removeAll { $0.name == Self.lockPolicyName }
        identity.inlinePolicies.append(
            InlinePolicy(name: Self.lockPolicyName, document: PolicyDocument(Self.lockPolicy)))
        put(identity)
        return arn(of: identity)
    }

    /// - Returns: Whether any attached policy was missing.
    private func dropMissingPolicies(of holder: inout some PolicyHolding) -> Bool {
        let count = holder.attachedPolicies.count
        holder.attachedPolicies.removeAll { record(policyID: $0) == nil }
        return holder.attachedPolicies.count < count
    }
}
