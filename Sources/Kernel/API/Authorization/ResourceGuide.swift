package import Policies
package import State

/// A component that says what decides about a service's resources, for questions about calls that nobody makes: `conclave access explain`.
package protocol ResourceGuide: Component {
    /// As ``Service/name``. It is asked about each action of that service on anything but `*`.
    var service: String { get }

    /// - Parameters:
    ///   - text: A name or an ARN.
    ///   - account: The caller's.
    /// - Throws: ``OperatorError`` for a text that names nothing which the action can be done to.
    func resource(named text: String, for action: Action, of account: AccountID) throws -> GuidedResource
}

/// All that has a say about a call on a resource, beside the caller's policies.
package struct GuidedResource {
    /// A KMS key that the service uses in the caller's name.
    package struct Key {
        /// As a `KeyId`.
        package let name: String
        package let action: Action
        package let context: [Tag]
        /// For sentences: `the secret's key`.
        package let words: String

        package init(name: String, action: Action, context: [Tag], words: String) {
            (self.name, self.action, self.context, self.words) = (name, action, context, words)
        }
    }

    package let name: ResourceName
    package let arn: String
    /// The service's condition keys in which requests differ.
    package let requestKeys: Set<ConditionKey>
    /// Its tags, and its other condition keys.
    package var conditions: ConditionValues = { _ in nil }
    package var key: Key?
    /// What the same call needs on something else.
    package var dependency: (action: String, resource: String)?
    /// What refuses the call, whatever policies say.
    package var obstacle: (reason: String, change: String)?
    /// What to know about the answer.
    package var note: String?

    package init(name: ResourceName, arn: String, requestKeys: Set<ConditionKey>) {
        (self.name, self.arn, self.requestKeys) = (name, arn, requestKeys)
    }
}
