internal import API
internal import Encodings
internal import JSON
internal import Policies
internal import State

/// Policies as JSON: `{"Type":"Expiration","Version":"1.0","Attributes":{"Timestamp":"2030-12-31T00:00:00Z"}}`.
extension ParameterPolicy {
    /// The policy as JSON. The audit trail records this text too, so changes to it follow the rules of
    /// ``FeatureLevel``.
    var text: String {
        JSONWriter.text { json in
            json.member("Type", rule.typeName)
            json.member("Version", "1.0")
            json.object("Attributes") { json in
                switch rule {
                case .expiration(let time): json.member("Timestamp", time.isoText)
                case .expirationNotification(let period):
                    json.member("Before", String(period.count))
                    json.member("Unit", period.unit.name)
                case .noChangeNotification(let period):
                    json.member("After", String(period.count))
                    json.member("Unit", period.unit.name)
                }
            }
        }
    }

    /// Parses the `Policies` member. `[]` and `[{}]` mean no policies.
    static func parseList(_ text: String, now: Timestamp) throws(APIError) -> [ParameterPolicy] {
        guard case .array(let entries)? = try? JSONReader.read(text.utf8.span.bytes) else {
            throw .invalid("Invalid policies input: Policies must be a JSON array.")
        }
        var policies: [ParameterPolicy] = []
        for entry in entries {
            if case .object(let members) = entry, members.isEmpty { continue }
            policies.append(ParameterPolicy(rule: try rule(entry, now: now)))
        }
        guard policies.count <= countMax else {
            throw APIError(
                .ssm("PoliciesLimitExceededException"),
                "Number of policies attached to a parameter cannot exceed \(countMax)")
        }
        let expirationCount = policies.count { if case .expiration = $0.rule { true } else { false } }
        guard
            expirationCount > 0
                || !policies.contains(where: { if case .expirationNotification = $0.rule { true } else { false } })
        else {
            throw APIError(
                .ssm("IncompatiblePolicyException"), "Expiration notification policies are missing expiration policy")
        }
        guard expirationCount <= 1 else {
            throw APIError(.ssm("IncompatiblePolicyException"), "There can be only one expiration policy")
        }
        return policies
    }

    private static func rule(_ entry: JSONValue, now: Timestamp) throws(APIError) -> Rule {
        let type = entry["Type"]?.text ?? "null"
        func invalid(_ message: String) -> APIError { APIError(.ssm("InvalidPolicyAttributeException"), message) }
        func attributes(_ names: String...) throws(APIError) -> JSONValue {
            guard entry["Version"]?.text == "1.0" else {
                throw invalid("The Version of the policy \(type) must be \"1.0\".")
            }
            guard let attributesJSON = entry["Attributes"], case .object(let members) = attributesJSON,
                members.map(\.name).sorted() == names.sorted()
            else {
                throw invalid(
                    "The Attributes of the policy \(type) must be \(names.joined(separator: " and ")), and no others.")
            }
            return attributesJSON
        }
        func period(_ name: String) throws(APIError) -> Period {
            let attributesJSON = try attributes(name, "Unit")
            guard
                let count =
                    (attributesJSON[name]?.text.flatMap { Int($0) } ?? attributesJSON[name]?.integer(in: 1...999_999)),
                (1...999_999).contains(count)
            else {
                throw invalid("The attribute \(name) of the policy \(type) must be a whole number from 1 to 999999.")
            }
            guard
                let unit = Period.Unit.allCases.first(where: {
                    $0.name.lowercased() == attributesJSON["Unit"]?.text?.lowercased()
                }
                )
            else {
                throw invalid("The attribute Unit of the policy \(type) must be Days or Hours.")
            }
            return Period(count: UInt32(count), unit: unit)
        }
        switch type {
        case "Expiration":
            guard let text = try attributes("Timestamp")["Timestamp"]?.text, text.contains("T"),
                let time = PolicyDate.milliseconds(text)
            else {
                throw invalid(
                    "The attribute Timestamp of the policy Expiration must be a time like 2030-12-31T12:00:00Z.")
            }
            // A typo in the year must not delete a parameter with all its versions.
            guard time > now.millisecondsSince1970 else {
                throw invalid("The attribute Timestamp of the policy Expiration must be in the future.")
            }
            return .expiration(Timestamp(millisecondsSince1970: time))
        case "ExpirationNotification": return .expirationNotification(before: try period("Before"))
        case "NoChangeNotification": return .noChangeNotification(after: try period("After"))
        default: throw APIError(.ssm("InvalidPolicyTypeException"), "Policy type \(type) is not supported.")
        }
    }
}

extension Timestamp {
    /// ISO 8601 in UTC, with milliseconds only if there are any.
    var isoText: String {
        let text = UTCTime(millisecondsSince1970: millisecondsSince1970).text
        return millisecondsSince1970.isMultiple(of: 1_000) ? text.prefix(19) + "Z" : text
    }
}
