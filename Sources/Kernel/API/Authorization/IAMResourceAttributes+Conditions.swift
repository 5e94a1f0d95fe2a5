package import Identities
package import Policies

extension IAMResourceAttributes {
    /// Returns the condition key values that depend only on the resource, not on the request.
    package func condition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .resourceTag(let name): ContextValue(tagValues: tags.filter { $0.key.lowercased() == name }.map(\.value))
        case .permissionsBoundary: permissionsBoundary.map { .text($0) }
        default: nil
        }
    }
}

extension ConditionKey {
    package static let permissionsBoundary = ConditionKey("iam:PermissionsBoundary")
}
