internal import API
internal import JSON
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// DescribeSecret (behaviour 3.6, 2.4). Works on secrets that are scheduled for deletion, and does not count as an access.
enum DescribeSecret: SecretOperation {
    static let name = "DescribeSecret"
    static let isReadOnly = true

    struct Input: SecretInput {
        let secretID: String
        /// Conclave's own member, which asks for `HasOwnedLogin` in the response.
        let checksLogin: Bool
        /// Conclave's own member, which asks for `DeletionRefusal`. It is no member of DeleteSecret, because a node that
        /// ignored it there would delete the secret.
        let checksDeletion: Bool
        /// Conclave's own member, which asks for the programs that hold the secret.
        let listsHolders: Bool
        /// Conclave's own members, since a caller may rotate without the right to DescribeRotation.
        let dependants: DependantsReport.Request?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            checksLogin = members.flag("CheckLogin")
            checksDeletion = members.flag("CheckDeletion")
            dependants = DependantsReport.Request(reading: &members)
            listsHolders = members.flag("ListHolders") && dependants == nil
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<SecretDescription> {
        try call.withAccessDates().flatMap { call throws(APIError) in try call.require(secret) }.flatMap { record throws(APIError) in
            try call.accountReplication(of: record).flatMap { link throws(APIError) in
                var description = SecretDescription(record, call, versionsMember: "VersionIdsToStages")
                (description.replicas, description.link) = (ReplicationStatus(of: record, at: call.now), link)
                description.expiry = record.expiry
                if input.checksLogin { description.hasOwnedLogin = try call.isGuarded(record) }
                guard input.checksDeletion else { return .now(description) }
                return try DeleteSecret.predictRefusal(of: secret, call).map { [description] refusal in
                    var description = description
                    description.deletionRefusal = refusal
                    return description
                }
            }.flatMap { description throws(APIError) in
                try call.dependants(of: record, input.dependants).map { dependants in
                    var description = description
                    description.dependants = dependants
                    return description
                }
            }.flatMap { (description: SecretDescription) throws(APIError) in
                guard input.listsHolders else { return .now(description) }
                return call.holds().map { holds in
                    var description = description
                    description.holders = HolderReport(of: record, among: holds, call)
                    return description
                }
            }
        }
    }
}

/// What DescribeSecret tells of a secret, and ListSecrets of each: the same members but for the name of one.
struct SecretDescription: OutputStructure {
    private let arn: String
    private let record: SecretRecord
    /// `VersionIdsToStages` in DescribeSecret, `SecretVersionsToStages` in ListSecrets.
    private let versionsMember: StaticString
    /// Of a secret that is or was replicated.
    private let primaryRegion: String?
    /// DescribeSecret alone tells these.
    var replicas: ReplicationStatus?
    var link: AccountReplication?
    var expiry: Expiry?
    var hasOwnedLogin = false
    var deletionRefusal: String?
    var holders: HolderReport?
    var dependants: DependantsReport?

    init(_ record: SecretRecord, _ call: Call, versionsMember: StaticString) {
        arn = call.arn(of: record).description
        primaryRegion = record.replication?.visiblePrimaryRegion(in: call.services.scope.region)
        self.record = record
        self.versionsMember = versionsMember
    }

    func write(to json: inout JSONWriter) {
        json.member("ARN", arn)
        json.member("Name", record.name.rawValue)
        if let type = record.type { json.member("Type", type) }
        if let description = record.description { json.member("Description", description) }
        if let kmsKeyID = record.kmsKeyID { json.member("KmsKeyId", kmsKeyID) }
        record.rotation?.write(to: &json)
        json.member("LastChangedDate", record.changedAt)
        if let lastAccessedDay = record.lastAccessedDay { json.member("LastAccessedDate", lastAccessedDay) }
        if let deletion = record.deletion { json.member("DeletedDate", deletion.requestedAt) }
        if let tags = record.tags { json.member("Tags", tags) }
        writeVersions(to: &json)
        json.member("CreatedDate", record.createdAt)
        if let primaryRegion { json.member("PrimaryRegion", primaryRegion) }
        if let replicas, !replicas.isEmpty { replicas.write(to: &json) }
        link?.write(of: record.account, to: &json)
        if let expiry { json.member("ConclaveExpiryDate", expiry.end) }
        if hasOwnedLogin { json.member("HasOwnedLogin", true) }
        json.member("DeletionRefusal", ifPresent: deletionRefusal)
        holders?.write(to: &json)
        dependants?.write(to: &json)
    }

    /// The record has come without its deprecated versions. The member is left out when no version has a label.
    private func writeVersions(to json: inout JSONWriter) {
        let versions = record.visibleVersions
        guard !versions.isEmpty else { return }
        json.name(versionsMember)
        json.beginObject()
        for version in versions {
            json.name(version.id.rawValue)
            json.beginArray()
            for label in version.labels { json.string(label.rawValue) }
            json.endArray()
        }
        json.endObject()
    }

    var capacityHint: Int { 1024 }
}
