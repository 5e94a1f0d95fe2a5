internal import Policies

extension AccountIdentities {
    /// The names of the roles whose trust policies allow people to sign in. Scans every role.
    package var signInRoleNames: [String] {
        roles.all.compactMap { record in
            (try? record.trustPolicy.policy(for: .trust))?.signInPolicy == nil ? nil : record.name
        }
    }
}
