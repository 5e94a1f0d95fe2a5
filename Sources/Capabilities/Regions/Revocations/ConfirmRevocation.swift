internal import API
internal import AuditRecords
internal import JSON
internal import NIOCore
internal import Operator
internal import Policies
internal import State

extension Service {
    static let revocations = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [ConfirmRevocation.self],
        writeMode: .afterBarrier, recordedParameters: RecordedParameters(""), secretMembers: [],
        requiredComponents: [AdminQueryContext.self]
    ).servingFailover()
}

/// Waits briefly until the regions that share the caller's account have its changes, and says which have.
///
/// It needs no permission unless a policy denies it, since any right to revoke must be enough to learn the result. It
/// changes nothing, and reveals only the names of those regions, whether they are current, and whether a key of the
/// caller's account is active there.
enum ConfirmRevocation: Operation {
    static let name = "ConfirmRevocation"
    static let cost = CostClass.status
    static let isSelfAuthorizing = true
    static let isReadOnly = true
    static let isAuditedAsRead = true
    static let worksOnOutdatedData = true

    struct Input: InputStructure {
        /// Asks only for the regions' names.
        let listsOnly: Bool
        /// A grant that the caller has just removed.
        let removedGrant: String?
        /// A grant that the caller has not found.
        let missingGrant: String?
        let accessKey: String?
        let offboardedNames: [String]?

        init(reading members: inout Members) {
            listsOnly = members.flag("ListOnly")
            removedGrant = members.optional("RemovedGrant", StringShape(1...2_048))
            missingGrant = members.optional("MissingGrant", StringShape(1...2_048))
            accessKey = members.optional("AccessKeyId", StringShape(1...128))
            offboardedNames = members.optional(
                "OffboardedNames", StringListShape(count: 0...100, element: StringShape(1...300)))
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.whenCurrent().flatMap { call throws(APIError) in
            let check = try call.services.authorizer.check(.any, call)
            // No policy may keep a command from learning that there is no other region.
            let ownAction = Action("conclave:\(name)")
            if !input.listsOnly, try check.isDenied(ownAction) { try check.require(ownAction) }
            if input.offboardedNames != nil { try check.require(Action("conclave:DescribePerson")) }
            let query = RevocationQuery(
                account: call.account.description, accessKey: input.accessKey, offboardedNames: input.offboardedNames)
            guard input.listsOnly else {
                let target = input.removedGrant ?? input.missingGrant
                return query.answer(for: call, target: target, isFound: input.removedGrant != nil).map {
                    confirmation in ClosureOutput { confirmation.write(to: &$0) }
                }
            }
            let node = call.services.state.component(AdminQueryContext.self).node
            return try call.read { _ in try RevocationConfirmer(query, on: node)?.regions ?? [] }.map {
                regions in ClosureOutput { $0.array("Regions", regions) { $0.string($1) } }
            }
        }
    }

    static func countsAgainstRefusalAuditQuota(_ record: AuditFields) -> Bool { true }

    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool { answer.readableBytesView.starts(with: #"{"Regions""#.utf8) }
}
