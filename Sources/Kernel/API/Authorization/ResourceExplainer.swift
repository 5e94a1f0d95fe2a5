package import Policies
package import State

/// A component that describes what governs access to a service's resources, so that `conclave access explain` can
/// evaluate hypothetical calls.
package protocol ResourceExplainer: Component {
    /// The name of the service, as in ``Service/name``. This component is consulted for each action of that service on
    /// any resource except `*`.
    var service: String { get }

    /// - Parameters:
    ///   - text: A resource name or an ARN.
    ///   - account: The caller's account.
    /// - Throws: `CommandFailure` if `text` does not name a resource that the action applies to.
    func resource(named text: String, for action: Action, of account: IdentityCache.Account) throws
        -> ResourceAccessDetails
}

/// Everything that affects access to a resource, apart from the caller's own policies.
package struct ResourceAccessDetails {
    /// A KMS key that the service uses on the caller's behalf.
    package struct EncryptionKey {
        /// The key's name, in any form that `KeyId` accepts.
        package let name: String
        package let action: Action
        package let encryptionContext: [Tag]
        /// How messages refer to the key, such as `the secret's key`.
        package let displayName: String

        package init(name: String, action: Action, encryptionContext: [Tag], displayName: String) {
            self.name = name
            self.action = action
            self.encryptionContext = encryptionContext
            self.displayName = displayName
        }
    }

    package let name: ResourceName
    package let arn: String
    /// The service's condition keys whose values vary from request to request.
    package let requestConditionKeys: Set<ConditionKey>
    /// The resource's tags and other condition keys.
    package var conditions: ConditionValues = { _ in nil }
    /// For a standby replica, the region of its primary, for which policies must also allow the call.
    package var primaryRegion: String?
    /// The item, or the path, that a failover call must reach.
    package var item: ItemSelector?
    package var encryptionKey: EncryptionKey?
    /// A permission that the same call needs on another resource.
    package var dependentPermission: (action: String, resource: String)?
    /// A reason why the call fails regardless of policies, and the change that would fix it.
    package var blocker: (reason: String, change: String)?
    /// A caveat to show with the explanation.
    package var caveat: String?

    package init(name: ResourceName, arn: String, requestConditionKeys: Set<ConditionKey>) {
        self.name = name
        self.arn = arn
        self.requestConditionKeys = requestConditionKeys
    }
}
