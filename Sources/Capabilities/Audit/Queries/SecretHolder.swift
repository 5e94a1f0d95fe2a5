internal import API
internal import AuditRecords
internal import Encodings
internal import Operator
internal import Secrets
internal import State

/// Running programs that have been given one version of a secret or parameter.
struct SecretHolder: Codable, Sendable {
    static let listedMax = 100

    var host: String
    var program: String
    var caller: String
    let version: String
    let count: Int

    /// Of another account's holder, a viewer of one account learns only that account.
    func shown(to viewer: Viewer) -> SecretHolder {
        guard let account = viewer.onlyAccount?.description, let arn = ARN(caller), arn.account != account else {
            return self
        }
        var holder = self
        (holder.host, holder.program) = ("(another account)", "-")
        holder.caller = "arn:\(arn.partition):iam::\(arn.account):root"
        return holder
    }
}

struct ListHoldersRequest: AdminRequest {
    struct Answer: Codable, Sendable {
        struct Item: Codable, Sendable {
            let arn: String
            let holders: [SecretHolder]
        }

        let items: [Item]
        let isComplete: Bool
    }

    let isLaterPage: Bool

    static let path = ["auditHolders", "_0"]
    static let impact = AdminImpact.harmless
    /// The command's ``GetAuditOverviewRequest`` has the record.
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        let holds = try await node.services().state.holds(maxAge: .seconds(isLaterPage ? 5 : 0))
        let items = holds.byARN.map { arn, holds in
            let holders = holds.flatMap { hold in
                hold.versions.filter { $0.arn == arn }.map {
                    SecretHolder(
                        host: hold.host, program: hold.program, caller: hold.caller, version: $0.id, count: hold.count)
                }
            }
            return Answer.Item(arn: arn, holders: holders)
        }
        return Answer(items: items, isComplete: holds.isComplete)
    }
}
