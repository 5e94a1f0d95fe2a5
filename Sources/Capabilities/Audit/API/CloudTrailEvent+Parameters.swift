internal import AuditRecords
internal import JSON

extension CloudTrailEvent {
    /// The events that AWS would send to EventBridge for a parameter change or a parameter policy action.
    var parameterEvents: [String] {
        let parameters = resources.filter { $0.type == "AWS::SSM::Parameter" }
        guard fields[.errorCode] == nil, let firstParameter = parameters.first else { return [] }
        func detailValues(_ name: String) -> [String] {
            fields.values(.detail).filter { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
        }
        /// Finds the detail value that starts with `firstWord`, and returns the text after that word.
        func detail(_ name: String, of firstWord: String) -> String? {
            detailValues(name).first { $0.hasPrefix(firstWord + " ") }.map { String($0.dropFirst(firstWord.count + 1)) }
        }
        func changeEvent(
            _ number: Int, _ arn: String, _ operation: String, type: String?,
            writeExtraMembers: (inout JSONWriter) -> Void = { _ in }
        ) -> String {
            eventBridgeEvent(
                "Parameter Store Change", number, from: "aws.ssm", in: firstParameter.account, about: [arn]
            ) { json in
                json.member("name", Self.name(ofParameter: arn))
                json.member("type", ifPresent: type)
                json.member("operation", operation)
                writeExtraMembers(&json)
            }
        }
        let type = detailValues("type").first
        if kind == .act {
            let policyActionEvent = eventBridgeEvent(
                "Parameter Store Policy Action", 0, from: "aws.ssm", in: firstParameter.account,
                about: [firstParameter.arn]
            ) { json in
                json.member("parameter-name", Self.name(ofParameter: firstParameter.arn))
                json.member("parameter-type", ifPresent: type)
                json.member("policy-type", ifPresent: detailValues("policyType").first)
                json.member("policy-content", ifPresent: detailValues("policy").first)
            }
            return detailValues("policyType") == ["Expiration"]
                ? [policyActionEvent, changeEvent(1, firstParameter.arn, "Delete", type: type)] : [policyActionEvent]
        }
        if let operation = detailValues("operation").first {
            return [changeEvent(0, firstParameter.arn, operation, type: type)]
        }
        let labelEvents = fields.values(.label).enumerated().map { number, label in
            changeEvent(number, firstParameter.arn, "LabelParameterVersion", type: type) { json in
                json.member("label", label)
                json.member("fromVersion", detail("moved", of: label) ?? "")
                json.member("toVersion", ifPresent: fields[.versionWritten])
            }
        }
        let deletionEvents = parameters.enumerated().compactMap { number, parameter in
            detail("deleted", of: Self.name(ofParameter: parameter.arn)).map {
                changeEvent(number, parameter.arn, "Delete", type: $0)
            }
        }
        return labelEvents + deletionEvents
    }

    /// Extracts a parameter's name from its ARN. A top-level name has no leading slash.
    private static func name(ofParameter arn: String) -> String {
        let path = arn.drop { $0 != "/" }
        return String(path.dropFirst().contains("/") ? path : path.dropFirst())
    }
}
