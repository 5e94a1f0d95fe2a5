/// What a caller wants to do, as policies name it: `secretsmanager:GetSecretValue`. Made once for each operation.
package struct Action: Hashable, Sendable {
    package let name: String
    /// In lower case, for case does not count.
    let folded: [UInt8]
    /// Whether every caller may do it, even under an explicit denial (iam.md section 4).
    let isOpenToAll: Bool

    package init(_ name: String) {
        self.name = name
        folded = name.utf8.map(ASCII.lowerCased)
        isOpenToAll = name.isSameIgnoringCase(as: "sts:GetCallerIdentity")
    }
}
