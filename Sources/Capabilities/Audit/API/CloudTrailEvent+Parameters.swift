internal import AuditRecords
internal import JSON

extension CloudTrailEvent {
    /// What AWS would send to EventBridge for a change of parameters, or for the action of a policy.
    var parameterEvents: [String] {
        let parameters = resources.filter { $0.type == "AWS::SSM::Parameter" }
        guard fields[.errorCode] == nil, let first = parameters.first else { return [] }
        func all(_ name: String) -> [String] { fields.all(.detail).filter { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) } }
        /// The rest of the detail that begins with a word.
        func detail(_ name: String, of word: String) -> String? {
            all(name).first { $0.hasPrefix(word + " ") }.map { String($0.dropFirst(word.count + 1)) }
        }
        func change(_ number: Int, _ arn: String, _ operation: String, type: String?, more: (inout JSONWriter) -> Void = { _ in }) -> String {
            bridgeEvent("Parameter Store Change", number, from: "aws.ssm", in: first.account, about: [arn]) { json in
                json.member("name", Self.name(ofParameter: arn))
                json.member("type", ifAny: type)
                json.member("operation", operation)
                more(&json)
            }
        }
        let type = all("type").first
        if kind == .act {
            let action = bridgeEvent("Parameter Store Policy Action", 0, from: "aws.ssm", in: first.account, about: [first.arn]) { json in
                json.member("parameter-name", Self.name(ofParameter: first.arn))
                json.member("parameter-type", ifAny: type)
                json.member("policy-type", ifAny: all("policyType").first)
                json.member("policy-content", ifAny: all("policy").first)
            }
            return all("policyType") == ["Expiration"] ? [action, change(1, first.arn, "Delete", type: type)] : [action]
        }
        if let operation = all("operation").first { return [change(0, first.arn, operation, type: type)] }
        let labelled = fields.all(.label).enumerated().map { number, label in
            change(number, first.arn, "LabelParameterVersion", type: type) { json in
                json.member("label", label)
                json.member("fromVersion", detail("moved", of: label) ?? "")
                json.member("toVersion", ifAny: fields[.versionWritten])
            }
        }
        let deleted = parameters.enumerated().compactMap { number, parameter in
            detail("deleted", of: Self.name(ofParameter: parameter.arn)).map { change(number, parameter.arn, "Delete", type: $0) }
        }
        return labelled + deleted
    }

    /// A name of one level has no slash.
    private static func name(ofParameter arn: String) -> String {
        let path = arn.drop { $0 != "/" }
        return String(path.dropFirst().contains("/") ? path : path.dropFirst())
    }
}
