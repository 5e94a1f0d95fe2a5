internal import AuditRecords
internal import JSON

extension CloudTrailEvent {
    /// The events that AWS would send to EventBridge for a parameter change or a parameter policy action.
    var parameterEvents: [String] {
        let parameters = resources.filter { $0.type == "AWS::SSM::Parameter" }
        guard fields[.errorCode] == nil, let first = parameters.first else { return [] }
        func detailValues(_ name: String) -> [String] {
            fields.all(.detail).filter { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
        }
        /// Finds the detail value that starts with `word`, and returns the text after that word.
        func detail(_ name: String, of word: String) -> String? {
            detailValues(name).first { $0.hasPrefix(word + " ") }.map { String($0.dropFirst(word.count + 1)) }
        }
        func change(
            _ number: Int, _ arn: String, _ operation: String, type: String?,
            more: (inout JSONWriter) -> Void = { _ in }
        ) -> String {
            bridgeEvent("Parameter Store Change", number, from: "aws.ssm", in: first.account, about: [arn]) { json in
                json.member("name", Self.name(ofParameter: arn))
                json.member("type", ifAny: type)
                json.member("operation", operation)
                more(&json)
            }
        }
        let type = detailValues("type").first
        if kind == .act {
            let action = bridgeEvent(
                "Parameter Store Policy Action", 0, from: "aws.ssm", in: first.account, about: [first.arn]
            ) { json in
                json.member("parameter-name", Self.name(ofParameter: first.arn))
                json.member("parameter-type", ifAny: type)
                json.member("policy-type", ifAny: detailValues("policyType").first)
                json.member("policy-content", ifAny: detailValues("policy").first)
            }
            return detailValues("policyType") == ["Expiration"]
                ? [action, change(1, first.arn, "Delete", type: type)] : [action]
        }
        if let operation = detailValues("operation").first { return [change(0, first.arn, operation, type: type)] }
        let labelled = fields.all(.label).enumerated().map { number, label in
            change(number, first.arn, "LabelParameterVersion", type: type) { json in
                json.member("label", label)
                json.member("fromVersion", detail("moved", of: label) ?? "")
                json.member("toVersion", ifAny: fields[.versionWritten])
            }
        }
        let deleted = parameters.enumerated().compactMap { number, parameter in
            detail("deleted", of: Self.name(ofParameter: parameter.arn)).map {
                change(number, parameter.arn, "Delete", type: $0)
            }
        }
        return labelled + deleted
    }

    /// Extracts a parameter's name from its ARN. A top-level name has no leading slash.
    private static func name(ofParameter arn: String) -> String {
        let path = arn.drop { $0 != "/" }
        return String(path.dropFirst().contains("/") ? path : path.dropFirst())
    }
}
