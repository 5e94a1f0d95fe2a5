/// An action as policies name it, such as `secretsmanager:GetSecretValue`. Created once per operation.
package struct Action: Hashable, Sendable {
    package let name: String
    /// The name in lower case, since actions are case-insensitive.
    let lowercasedName: [UInt8]
    /// Whether every caller may perform the action, even under an explicit Deny (iam.md section 4).
    let requiresNoPermission: Bool

    package init(_ name: String) {
        self.name = name
        lowercasedName = name.utf8.map(PolicyASCII.lowerCased)
        requiresNoPermission = name.isSameIgnoringCase(as: "sts:GetCallerIdentity")
    }
}
