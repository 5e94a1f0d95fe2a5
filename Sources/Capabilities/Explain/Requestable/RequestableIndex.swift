internal import API
internal import LMDB
internal import ParameterStore
internal import Policies
internal import Secrets
internal import State

/// The name index of a kind of resource that people can request, and the actions that decide who sees its names.
protocol RequestableIndex: NameIndex {
    /// What a pattern has before the name.
    static var scheme: String { get }
    /// AWS's action that lists all names.
    static var listAction: Action { get }
    static var searchAction: Action { get }
    /// The action that makes a search show a name.
    static var describeAction: Action { get }
    static var readAction: Action { get }
    /// The other actions that return the resource. A Deny of one hides its name.
    static var otherReadActions: [Action] { get }

    static func resource(of record: Record, _ call: Call, _ txn: borrowing ReadTransaction) throws -> (
        resource: Resource, arn: String
    )
}

extension SecretNameIndex: RequestableIndex {
    static let scheme = ""
    static let listAction = Action("secretsmanager:ListSecrets")
    static let searchAction = Action("conclave:SearchSecrets")
    static let describeAction = Action("secretsmanager:DescribeSecret")
    static let readAction = Action("secretsmanager:GetSecretValue")
    static let otherReadActions: [Action] = []
}

extension ParameterNameIndex: RequestableIndex {
    static let scheme = "ssm:"
    static let listAction = Action("ssm:DescribeParameters")
    static let searchAction = Action("conclave:SearchParameters")
    static let describeAction = readAction
    static let readAction = Action("ssm:GetParameter")
    static let otherReadActions = [Action("ssm:GetParameters"), Action("ssm:GetParametersByPath")]
}
