internal import AWSClient
internal import Crypto
package import JSON

/// Names the revisions of a rotation's version.
///
/// A version cannot change. So if a login is edited during its rotation, a built-in database function writes a
/// revision: a new AWSPENDING version with the edited settings and the pending password. The revision's ID ties it to
/// the rotation, which keeps its token.
package enum PendingRevision {
    /// Returns what the IDs of all revisions begin with. `apply` uses it, so a change needs a feature level.
    package static func idPrefix(for token: String) -> String {
        "revised-\(SHA256.hash(Array(token.utf8).span.bytes).hex.prefix(16))-"
    }

    /// Whether `version` is the rotation's first version, or a revision of it.
    package static func isVersion(_ version: String, of token: String) -> Bool {
        version.utf8.elementsEqual(token.utf8) || version.hasPrefix(idPrefix(for: token))
    }

    /// Returns the rotation's version that is current according to a response of DescribeSecret, if there is one.
    package static func currentVersion(of token: String, in description: JSONValue) -> String? {
        guard let labels = description["VersionIdsToStages"], case .object(let versions) = labels else { return nil }
        return versions.map(\.name).first { version in
            isVersion(version, of: token) && labels.list(version).contains { $0.text == VersionPlan.currentLabel }
        }
    }
}
