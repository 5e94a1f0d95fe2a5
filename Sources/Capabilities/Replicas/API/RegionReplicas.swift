package import API
internal import JSON
internal import LMDB
package import Policies
package import Secrets
internal import State

/// AWS's `ReplicaRegionType`.
package struct ReplicaRegion: InputStructure {
    let region: String?
    /// A key that does not exist in the replica's region fails the replica, not the call.
    let kmsKeyID: String?

    package init(reading members: inout Members) {
        region = members.optional("Region", Shapes.region)
        kmsKeyID = members.optional("KmsKeyId", Shapes.kmsKeyID)
    }

    /// AWS specifies no maximum; it has fewer regions than this limit.
    package static let listShape = StructureListShape(ReplicaRegion.self, count: 1...StateLimits.regionsPerRequestMax)
}

extension [ReplicaRegion] {
    /// The value of the condition key `secretsmanager:AddReplicaRegions`.
    package var conditionValue: ContextValue { .texts(compactMap(\.region)) }

    /// - Throws: InvalidParameterException for an entry with no region or with this cluster's own region.
    package func replicaRequest(isForced: Bool?, _ call: Call) throws(APIError) -> ReplicaRequest {
        var targets: [ReplicaRequest.Target] = []
        for entry in self {
            guard let region = entry.region, region != call.services.scope.region else { throw .invalidReplicaRegion }
            targets.append(ReplicaRequest.Target(region: region, kmsKeyID: entry.kmsKeyID))
        }
        var request = ReplicaRequest(targets, isForced: isForced == true)
        if isForced == true { request.requester = ReplicationRequester(call, in: call.region).encode() }
        return request
    }
}

/// ReplicateSecretToRegions (behaviour 3.15).
enum ReplicateSecretToRegions: SecretOperation {
    static let name = "ReplicateSecretToRegions"

    struct Input: SecretInput {
        let secretID: String
        let regions: [ReplicaRegion]
        let forcesOverwrite: Bool?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            regions = members.required("AddReplicaRegions", ReplicaRegion.listShape)
            forcesOverwrite = members.optional("ForceOverwriteReplicaSecret", BooleanShape())
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        switch key {
        case .known(.addReplicaRegions): input.regions.conditionValue
        case .known(.forceOverwriteReplicaSecret): input.forcesOverwrite.map { .flag($0) }
        default: nil
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<ReplicasOutput> {
        try call.requireLive(secret).flatMap { record throws(APIError) in
            let request = try input.regions.replicaRequest(isForced: input.forcesOverwrite, call)
            return try call.whenCurrent().flatMap { call throws(APIError) in
                // Without this check, a replica would be a way to bypass the policy of the primary's key.
                try call.require(try ReplicationKeyPermission.decrypting(record, call.services))
                try call.authorizeConverting(record, in: request.targets.map(\.region))
                return try call.changeReplicas(of: secret) { .addReplicas($0, request) }
            }
        }
    }
}

/// RemoveRegionsFromReplication (behaviour 3.15). Regions without a replica are ignored.
enum RemoveRegionsFromReplication: SecretOperation {
    static let name = "RemoveRegionsFromReplication"

    struct Input: SecretInput {
        let secretID: String
        let regions: [String]

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            regions = members.required("RemoveReplicaRegions", Shapes.removeReplicaRegions)
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<ReplicasOutput> {
        try call.requireLive(secret).flatMap { record throws(APIError) in
            guard record.replication != nil else {
                return .now(
                    ReplicasOutput(
                        arn: call.arn(of: record).description, replicas: ReplicationStatus(of: record, at: call.now)))
            }
            return try call.changeReplicas(of: secret) { .removeReplicas($0, regions: input.regions) }
        }
    }
}

/// StopReplicationToReplica (behaviour 3.15). It is called in the replica's region or account.
enum StopReplicationToReplica: SecretOperation {
    static let name = "StopReplicationToReplica"
    static let worksOnOutdatedData = true

    struct Output: OutputStructure {
        let arn: String

        func write(to json: inout JSONWriter) { json.member("ARN", arn) }
    }

    static func run(_ input: SecretIDInput, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.requireLive(secret).flatMap { record throws(APIError) -> Reply<Outcome> in
            if try call.managedPolicy(of: call.arn(of: record)) != nil {
                let check = try call.services.authorizer.check(call.resource, call)
                try check.require(Action("secretsmanager:DeleteResourcePolicy"))
                return try call.change(secret) { .accountReplica(.promote($0)) }
            }
            guard record.replication != nil else { throw RegionFailure.notReplica.apiError }
            let store = call.services.state.store
            let primaryRegion = try store.runQuery { store in
                try store.environment.read { txn in try store.secrets.accessAttributes(of: record, in: txn) }
            }.standbyPrimaryRegion
            guard let primaryRegion else { return try call.change(secret) { .region(.promote($0)) } }
            return try call.whenCurrent().flatMap { call throws(APIError) in
                // A former primary also has versions without a label.
                try call.require(secret, withDeprecated: true).flatMap { record throws(APIError) in
                    try call.authorizeDetaching(record, from: primaryRegion)
                    return try call.change(secret) { .region(.promote($0)) }
                }
            }
        }.map { outcome throws(APIError) in Output(arn: try SecretOutput(outcome).arn) }
    }
}

/// The secret's ARN and the status of each of its replicas.
struct ReplicasOutput: OutputStructure {
    let arn: String
    let replicas: ReplicationStatus

    func write(to json: inout JSONWriter) {
        json.member("ARN", arn)
        replicas.write(to: &json)
    }
}

extension Call {
    fileprivate func changeReplicas(
        of secret: SecretTarget, _ command: @escaping @Sendable (SecretReference) -> RegionCommand
    ) throws(APIError) -> Reply<ReplicasOutput> {
        try change(secret) { .region(command($0)) }.flatMap { outcome throws(APIError) in
            let arn = try SecretOutput(outcome).arn
            return try replicationStatus(of: secret).map { ReplicasOutput(arn: arn, replicas: $0) }
        }
    }

    /// The current status of the replicas; empty if the secret was deleted in the meantime.
    package func replicationStatus(of secret: SecretTarget) throws(APIError) -> Reply<ReplicationStatus> {
        try find(secret).map { record in ReplicationStatus(of: record, at: now) }
    }
}
