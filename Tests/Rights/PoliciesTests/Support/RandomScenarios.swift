import SeededRandom

@testable import Policies

/// Generates random policies and requests from a small vocabulary, so that many statements apply.
struct RandomScenarios {
    /// A statement held as fields, so that it can be rendered in different ways.
    struct StatementSpec {
        var isAllow: Bool
        var principal: String
        var actions: [String]
        var isActionInverted: Bool
        var resources: [String]
        var isResourceInverted: Bool
        var condition: (name: String, key: String, value: String)?

        func text(hasPrincipal: Bool, spelling: (String) -> String = { $0 }) -> String {
            func list(_ values: [String]) -> String { "[\(values.map { "\"\($0)\"" }.joined(separator: ","))]" }
            var members = [#""Effect":"\#(isAllow ? "Allow" : "Deny")""#]
            if hasPrincipal { members.append(#""Principal":{"AWS":"\#(principal)"}"#) }
            members.append(#""\#(isActionInverted ? "NotAction" : "Action")":\#(list(actions.map(spelling)))"#)
            members.append(#""\#(isResourceInverted ? "NotResource" : "Resource")":\#(list(resources))"#)
            if let condition {
                members.append(
                    #""Condition":{"\#(condition.name)":{"\#(spelling(condition.key))":"\#(condition.value)"}}"#)
            }
            return "{\(members.joined(separator: ","))}"
        }
    }

    var generator: SplitMix

    mutating func pick<Element>(_ elements: [Element]) -> Element {
        guard let element = elements.randomElement(using: &generator) else {
            preconditionFailure("cannot pick from an empty array")
        }
        return element
    }

    mutating func statement(isAllow: Bool? = nil) -> StatementSpec {
        let actions = [
            "*", "secretsmanager:*", "secretsmanager:Get*", "secretsmanager:GetSecretValue", "secretsmanager:GetSecret",
            "secretsmanager:*Value",
            "secretsmanager:PutSecretValue",
            "s3:*", "iam:Get*",
        ]
        let secret = "arn:aws:secretsmanager:eu-north-1:123456789012:secret:"
        let resources = [
            "*", "arn:aws:secretsmanager:*", secret + "prod/*", secret + "prod/db-??????", secret + "prod/db-AbC123",
            secret + "prod/d",
            secret + "test/*", "arn:aws:s3:::prod/*",
            secret + "${aws:PrincipalTag/stage}/*", "arn:aws:secretsmanager:*:*:*-AbC123",
        ]
        let conditions = [
            ("StringEquals", "aws:PrincipalTag/stage", "prod"), ("StringNotEquals", "aws:PrincipalTag/stage", "prod"),
            ("Null", "aws:PrincipalTag/stage", "true"),
            ("StringLikeIfExists", "aws:ResourceTag/stage", "${aws:PrincipalTag/stage}"),
            ("Bool", "aws:SecureTransport", "true"),
            ("ForAnyValue:StringEquals", "aws:TagKeys", "a"),
        ]
        let principals = [
            Example.account, Example.otherAccount, "*", Example.user.arn, Example.foreignUser.arn, Example.session.arn,
            "arn:aws:iam::123456789012:role/Reader",
        ]
        return StatementSpec(
            isAllow: isAllow ?? (pick([1, 2, 3, 4]) > 1), principal: pick(principals),
            actions: (0..<pick([1, 1, 2])).map { _ in pick(actions) },
            isActionInverted: pick([1, 2, 3, 4, 5]) == 1,
            resources: (0..<pick([1, 1, 2])).map { _ in pick(resources) },
            isResourceInverted: pick([1, 2, 3, 4, 5]) == 1,
            condition: pick([true, false]) ? pick(conditions) : nil)
    }

    mutating func statements(_ counts: ClosedRange<Int>) -> [StatementSpec] {
        (0..<Int.random(in: counts, using: &generator)).map { _ in statement() }
    }

    mutating func request() -> AccessRequest {
        let action = pick([
            "secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue", "secretsmanager:ListSecrets",
            "s3:GetObject", "iam:GetUser",
        ])
        let secret = "arn:aws:secretsmanager:eu-north-1:123456789012:secret:"
        let resource = pick([
            secret + "prod/db-AbC123", secret + "prod/d-ABCDEF", secret + "test/x-AbC123",
            "arn:aws:iam::123456789012:user/x",
        ])
        return AccessRequest(
            caller: pick([Example.user, Example.foreignUser, Example.session, Example.root]), action: Action(action),
            resource: action.hasSuffix("ListSecrets") ? .any(in: Example.account) : Example.resource(resource))
    }

    mutating func values() -> [String: ContextValue] {
        var values: [String: ContextValue] = ["aws:SecureTransport": "true"]
        if pick([true, false]) { values["aws:PrincipalTag/stage"] = .text(pick(["prod", "test"])) }
        if pick([true, false]) { values["aws:ResourceTag/stage"] = .text(pick(["prod", "test"])) }
        if pick([true, false]) { values["aws:TagKeys"] = .texts(pick([[], ["a", "b"], ["b"]])) }
        return values
    }
}
