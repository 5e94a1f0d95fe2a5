internal import Identities

/// The parts of an ``Identities/AccessGrant/label``, by which an audit record names a grant that was replaced.
package struct LabelledGrant {
    package let right: String
    /// Nil for a right that takes no pattern.
    package let pattern: String?
    let grantee: AccessGrant.Grantee

    /// Parses "the grant of RIGHT on PATTERN to the KIND NAME". Only the name can have a space.
    package init?(_ label: String) {
        var words = label.split(separator: " ", omittingEmptySubsequences: false).dropFirst(3).map(String.init)[...]
        guard let right = words.popFirst() else { return nil }
        self.right = right
        pattern = words.first == "on" ? words.dropFirst().first : nil
        words = words.dropFirst(pattern == nil ? 2 : 4)
        guard let kind = words.popFirst().flatMap(AccessGrant.Grantee.Kind.init) else { return nil }
        grantee = AccessGrant.Grantee(kind: kind, name: words.joined(separator: " "))
    }
}
