@testable import Policies

/// Example callers, resources and documents for these tests.
enum Example {
    static let account = "123456789012"
    static let otherAccount = "999988887777"
    static let secretARN = "arn:aws:secretsmanager:eu-north-1:123456789012:secret:prod/db-AbC123"
    static let secret = resource(secretARN)
    static let read = Action("secretsmanager:GetSecretValue")

    static let user = Caller.identity(arn: "arn:aws:iam::123456789012:user/team/ann", id: "AIDAANNANNANNANNANNAN")
    static let foreignUser = Caller.identity(arn: "arn:aws:iam::999988887777:user/eve", id: "AIDAEVEEVEEVEEVEEVEEV")
    static let session = Caller.roleSession(
        arn: "arn:aws:sts::123456789012:assumed-role/Reader/s1", roleID: "AROAREADERREADERREADE")
    static let foreignSession = Caller.roleSession(
        arn: "arn:aws:sts::999988887777:assumed-role/Reader/s1", roleID: "AROAOTHEROTHEROTHEROT")
    static let root = Caller.root(of: account)

    static func resource(_ arn: String) -> ResourceName {
        guard let name = ResourceName(arn: arn) else { preconditionFailure("not an ARN: \(arn)") }
        return name
    }

    static func request(_ caller: Caller = user, _ action: Action = read, on resource: ResourceName = secret)
        -> AccessRequest
    {
        AccessRequest(caller: caller, action: action, resource: resource)
    }

    /// Returns a document with these statements.
    static func document(_ statements: String..., version: String = "2012-10-17") -> String {
        #"{"Version":"\#(version)","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    /// Returns a statement. Every argument except `effect` is JSON.
    static func statement(
        _ effect: String = "Allow", principal: String? = nil, action: String = #""*""#, resource: String = #""*""#,
        condition: String? = nil
    ) -> String {
        var members = [#""Effect":"\#(effect)""#, #""Action":\#(action)"#, #""Resource":\#(resource)"#]
        if let principal { members.append(#""Principal":\#(principal)"#) }
        if let condition { members.append(#""Condition":\#(condition)"#) }
        return "{\(members.joined(separator: ","))}"
    }
}

/// Builds a request context from a dictionary. Keys are parsed as in policies.
func context(_ values: [String: ContextValue]) -> (ConditionKey) -> ContextValue? {
    let table = Dictionary(values.map { (ConditionKey($0.key), $0.value) }) { first, _ in first }
    return { table[$0] }
}

extension ContextValue: ExpressibleByStringLiteral, ExpressibleByArrayLiteral {
    public init(stringLiteral text: String) { self = .text(text) }
    public init(arrayLiteral texts: String...) { self = .texts(texts) }
}
