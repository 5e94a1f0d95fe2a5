internal import API
internal import AuditRecords
internal import JSON
internal import NIOCore
internal import Policies
internal import Secrets
internal import State

extension Service {
    static let accessComparison = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [CompareSecretAccess.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters("Copies SourceId SourceVersionId TargetId AssumeOpenTarget"),
        secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// Tells a caller which protections a copy of a secret would end, and what a new target must get to keep the others.
///
/// It needs no permission of its own, so that a grant to write suffices for a copy. It answers only about secrets that
/// the caller may read, and targets that they may write.
enum CompareSecretAccess: Operation {
    static let name = "CompareSecretAccess"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isAuditedAsRead = true
    static let isSelfAuthorizing = true
    /// The answer ends after the comparison that reaches this limit, and the caller asks again for the rest.
    private static let timeLimit = Swift.Duration.seconds(2)

    struct Copy: InputStructure {
        let sourceID: String
        /// Nil for the current version.
        let sourceVersionID: VersionID?
        /// Nil if the target is in another cluster.
        let targetID: String?
        /// For a copy that another identity writes: the target is not looked up, and counts as readable by everybody.
        let assumesOpenTarget: Bool

        init(reading members: inout Members) {
            sourceID = members.required("SourceId", StringShape(1...2_048))
            sourceVersionID = members.optional("SourceVersionId", Shapes.versionID).map { VersionID($0) }
            targetID = members.optional("TargetId", StringShape(1...2_048))
            assumesOpenTarget = members.optional("AssumeOpenTarget", BooleanShape()) ?? false
        }
    }

    struct Input: InputStructure {
        let copies: [Copy]

        init(reading members: inout Members) {
            copies = members.required("Copies", StructureListShape(Copy.self, count: 1...100))
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try call.upToDateIdentities().flatMap { _ throws(APIError) in
            let check = try call.services.authorizer.check(.any, call)
            let ownAction = Action("conclave:\(name)")
            if try check.isDenied(ownAction) { try check.require(ownAction) }
            let mayListAccess = try check.isAllowed(Action("conclave:\(ListSecretAccess.name)"))
            return try call.offload {
                let comparisons = try call.services.authorizer.withStablePermissions(of: call) {
                    permissions throws(APIError) in
                    var planner = CopyPlanner(call, permissions)
                    var outputs: [ClosureOutput] = []
                    let deadline = ContinuousClock.now + timeLimit
                    for copy in input.copies where outputs.isEmpty || .now < deadline {
                        do { outputs.append(output(for: try planner.plan(copy), withNames: mayListAccess)) } catch {
                            throw APIError(error)
                        }
                    }
                    return outputs
                }
                return ClosureOutput { $0.member("Comparisons", objects: comparisons) }.encoded
            }
        }
    }

    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }

    private static func output(for result: Result<CopyPlanner.Plan, CopyPlanner.Problem>, withNames: Bool)
        -> ClosureOutput
    {
        ClosureOutput { json in
            switch result {
            case .failure(let problem): json.member("Problem", problem.rawValue)
            case .success(let plan):
                json.member("SourcePolicy", plan.sourcePolicy.rawValue)
                json.member("SourceKmsKeyId", ifPresent: plan.sourceKeyARN)
                guard let target = plan.target else { return }
                if let exists = target.exists { json.member("TargetExists", exists) }
                let ended = EndedProtection.describe(target.ended, withNames: withNames && target.isInCallersAccount)
                json.array("EndedProtections", ended) { json, protection in
                    json.object {
                        $0.member("Kind", protection.kind.rawValue)
                        $0.member("Description", protection.text)
                    }
                }
                json.member("KmsKeyId", ifPresent: target.keyARN)
                json.member("ResourcePolicy", ifPresent: target.policy)
                if !target.notCarried.isEmpty { json.array("NotCarried", target.notCarried) { $0.string($1) } }
            }
        }
    }
}
