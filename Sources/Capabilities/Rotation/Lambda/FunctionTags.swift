internal import API
internal import JSON
internal import Policies
internal import Secrets
internal import State

private let tagsPath = "/2017-03-31/tags/{FunctionName}"

enum ListFunctionTags: FunctionQuery {
    static let name = "ListTags"
    static let route = RESTRoute("GET", tagsPath)

    static func write(_ function: LambdaFunction, to json: inout JSONWriter) {
        json.member("Tags", function.content.tags)
    }
}

enum TagFunction: FunctionOperation {
    static let name = "TagResource"
    static let answersEarly = true
    static let route = RESTRoute("POST", tagsPath, status: 204)
    static let tagsShape = StringMapShape(key: Shapes.tagKey, value: Shapes.tagValue, count: 0...100)

    struct Input: FunctionInput {
        let target: FunctionTarget
        let tags: [String: String]

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            tags = members.required("Tags", TagFunction.tagsShape)
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { input.tags.condition(key) }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.updateFunction { function throws(APIError) in try function.addTags(input.tags) }.map { _ in NoOutput()
        }
    }
}

enum UntagFunction: FunctionOperation {
    static let name = "UntagResource"
    static let answersEarly = true
    static let route = RESTRoute("DELETE", tagsPath, status: 204)

    struct Input: FunctionInput {
        let target: FunctionTarget
        let keys: [String]

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            keys = members.query("tagKeys")
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        key == .known(.tagKeys) ? .texts(input.keys) : nil
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.updateFunction { function in for key in input.keys { function.content.tags[key] = nil } }.map { _ in
            NoOutput()
        }
    }
}

extension LambdaFunction {
    mutating func addTags(_ tags: [String: String]) throws(APIError) {
        content.tags.merge(tags) { $1 }
        guard content.tags.count <= StateLimits.tagsPerSecretMax else {
            throw .invalidValue("Number of tags exceeds resource tag limit.")
        }
        // Rejects keys that differ only in case, because policies match tag keys case-insensitively.
        guard Set(content.tags.keys.map { $0.lowercased() }).count == content.tags.count else {
            throw .invalidValue("Two tag keys differ only in the case of their letters.")
        }
    }
}

extension [String: String] {
    /// - Parameter name: The tag key in lower case.
    func value(ofTag name: String) -> ContextValue? { first { $0.key.lowercased() == name }.map { .text($0.value) } }

    /// Supplies the policy condition keys for the tags in a request.
    func condition(_ key: ConditionKey) -> ContextValue? {
        if case .requestTag(let name) = key { return value(ofTag: name) }
        return key == .known(.tagKeys) && !isEmpty ? .texts(keys.sorted()) : nil
    }
}
