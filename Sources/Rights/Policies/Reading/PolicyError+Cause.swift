internal import JSON

extension PolicyError {
    /// Conclave's own explanation of an error that AWS reports only as a syntax error.
    var cause: String? {
        let quotedValue = offendingText.map { "\"\($0)\"" }
        switch rule {
        case .notJSON(let error): return location == nil ? nil : "\(error.reason.rawValue)."
        case .malformed(.statement), .missing(.statement):
            return location == nil ? nil : "A statement must be an object."
        case .malformed(let element):
            return (quotedValue.map { "\($0) is not valid. " } ?? "")
                + "\(element.rawValue) must be \(element.expectedForm)."
        case .unknownElement:
            let validElements =
                location == nil
                ? "Version, Id and Statement"
                : "Sid, Effect, Principal, Action, Resource, their Not forms, and Condition"
            return "\(quotedValue ?? "A name") is not an element. The elements here are \(validElements)."
        case .contradiction(let element):
            return "\(element.rawValue) and Not\(element.rawValue) cannot be used together."
        case .missing(let element): return "\(element.rawValue) is missing."
        case .forbiddenCharacter: return "a character outside U+0020 to U+00FF. Write it as a \\u escape."
        case .invalidConditionValue: return "A condition has a value that its operator cannot compare."
        case .allowWithNotPrincipal: return "NotPrincipal cannot be used with Allow."
        case .unsupportedPrincipal(let name): return "\"\(name)\" is not a principal."
        default: return nil
        }
    }
}

extension PolicyError.Element {
    /// Describes the valid values of the element.
    fileprivate var expectedForm: String {
        switch self {
        case .version: "\"2012-10-17\" or \"2008-10-17\""
        case .id: "a string"
        case .statement: "an object or a list of objects"
        case .sid: "a string of letters and digits"
        case .effect: "\"Allow\" or \"Deny\""
        case .principal, .notPrincipal:
            "\"*\", or an object that maps AWS, Service, Federated or CanonicalUser to one or more names"
        case .action, .notAction: "one or more strings of the form service:action"
        case .resource, .notResource: "one or more ARNs, or \"*\""
        case .condition: "an object like {\"StringEquals\": {\"KEY\": \"VALUE\"}}, with operators that IAM has"
        }
    }
}
