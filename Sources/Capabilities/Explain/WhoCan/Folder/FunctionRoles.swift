internal import Audit
internal import JSON
internal import RotationClient

/// Recognizes the changes that our commands make to the roles of rotation functions, and tells which roles concern only
/// other names. It goes by the content of the policies, since anybody who may write IAM can choose their names.
struct FunctionRoles {
    /// A role's account and ``AccessChange/principal``.
    private typealias Key = [String?]

    private static let valueActions = ["GetSecretValue", "PutSecretValue", "UpdateSecretVersionStage"].map {
        "secretsmanager:\($0)"
    }
    private static let otherActions = ["DescribeSecret", "GetRandomPassword", "ListSecretVersionIds"].map {
        "secretsmanager:\($0)"
    }
    private static let keyActions = ["kms:decrypt", "kms:generatedatakey"]

    /// ARN patterns of the selected secrets.
    private let selectedARNs: [String]
    /// The roles that can read the selected names now, like `role NAME`.
    private let readers: Set<String>
    /// The roles that got a function's policy for other names.
    private var rolesOfOtherNames: Set<Key> = []
    /// The roles with any change that does not show that.
    private var relevantRoles: Set<Key> = []

    /// - Parameter readers: The principals that can read the selected names now.
    init(selections: [ValueSelection], readers: [String]) {
        selectedARNs = selections.filter { !$0.isForParameters }.map {
            "arn:*:secretsmanager:*:*:secret:\($0.namePattern)-??????"
        }
        self.readers = Set(
            readers.filter { $0.contains(":role/") }.map { "role \($0.split(separator: "/").last ?? "")" })
    }

    /// Whether the call writes a policy like the one that our commands write for a function.
    static func isFunctionPolicy(_ parameters: JSONValue) -> Bool {
        guard parameters["roleName"]?.text?.contains("@") == true,
            parameters["policyName"]?.text == RotationRole.policyName
        else { return false }
        let secretActions = (valueActions + otherActions).map { $0.lowercased() }
        let statements = AllowStatement.all(in: parameters["policyDocument"]?.text ?? "")
        return !statements.isEmpty
            && statements.allSatisfy {
                $0.allowsOnly(secretActions.contains) || $0.hasConditions && $0.allowsOnly(keyActions.contains)
            }
    }

    /// Takes the calls on inline policies in their order.
    mutating func add(_ change: AccessChange, _ parameters: JSONValue) {
        let key = [change.account, change.principal]
        let document = parameters["policyDocument"]?.text ?? ""
        switch change.action {
        case "PutRolePolicy" where Self.isFunctionPolicy(parameters) && !coversSelection(document):
            rolesOfOtherNames.insert(key)
        case "DeleteRolePolicy" where change.policyName == RotationRole.policyName && rolesOfOtherNames.contains(key):
            break
        case "UpdateAssumeRolePolicy" where document == RotationRole.trustPolicy: break
        default: relevantRoles.insert(key)
        }
    }

    func concernsOnlyOtherNames(_ change: AccessChange) -> Bool {
        let key = [change.account, change.principal]
        return rolesOfOtherNames.contains(key) && !relevantRoles.contains(key)
            && !readers.contains(change.principal ?? "")
    }

    private func coversSelection(_ document: String) -> Bool {
        AllowStatement.all(in: document).contains {
            Self.valueActions.contains(where: $0.allows) && selectedARNs.contains(where: $0.covers)
        }
    }
}
