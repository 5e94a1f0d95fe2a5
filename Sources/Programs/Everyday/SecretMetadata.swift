internal import AWSClient
internal import Encodings
internal import JSON

/// A secret's description, from DescribeSecret or from a listing.
struct SecretMetadata {
    let json: JSONValue

    init(_ json: JSONValue) { self.json = json }

    var name: String { json["Name"]?.text ?? "" }
    var arn: String { json["ARN"]?.text ?? "" }
    var isDeleted: Bool { json["DeletedDate"] != nil }
    var isRotationEnabled: Bool { if case .bool(true)? = json["RotationEnabled"] { true } else { false } }
    /// Whether the cluster guards a database login in the secret. Known only if the request had `CheckLogin`.
    var hasOwnedLogin: Bool { json["HasOwnedLogin"] != nil }

    /// Whether the secret is a read-only copy of one in another region or account.
    var isReplica: Bool {
        let region = ARN(arn)?.region
        return json["PrimaryRegion"]?.text ?? region != region || json["CrossAccountPrimary"] != nil
    }

    var currentVersion: String? {
        guard let labels = json["VersionIdsToStages"], case .object(let versions) = labels else { return nil }
        return versions.map(\.name).first { labels.list($0).contains { $0.text == VersionPlan.currentLabel } }
    }

    /// The version of an unfinished rotation. Finished ones may leave AWSPENDING on a version that was current.
    var pendingVersion: String? {
        guard let labels = json["VersionIdsToStages"], case .object(let versions) = labels else { return nil }
        return versions.map(\.name).first { version in
            let names = labels.list(version).compactMap(\.text)
            return names.contains("AWSPENDING") && !names.contains(VersionPlan.currentLabel)
                && !names.contains(VersionPlan.previousLabel)
        }
    }
}
