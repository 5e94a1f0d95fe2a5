internal import API
internal import JSON
internal import State

/// A read-only operation on one function (lambda-api.md 2.5).
protocol FunctionQuery: FunctionOperation where Input == FunctionTarget, Output == ClosureOutput {
    static func write(_ function: LambdaFunction, to json: inout JSONWriter)
}

extension FunctionQuery {
    static var isReadOnly: Bool { true }

    static func run(_ input: FunctionTarget, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.function().map { $0.withEnvironmentVisible(to: call) }.map { function in
            ClosureOutput { write(function, to: &$0) }
        }
    }
}

enum GetFunction: FunctionQuery {
    static let name = "GetFunction"
    static let route = RESTRoute("GET", "/2015-03-31/functions/{FunctionName}")

    static func write(_ function: LambdaFunction, to json: inout JSONWriter) {
        json.object("Configuration") { function.write(to: &$0) }
        json.member("Code", ["RepositoryType": "S3"])
        if !function.content.tags.isEmpty { json.member("Tags", function.content.tags) }
    }
}

enum GetFunctionConfiguration: FunctionQuery {
    static let name = "GetFunctionConfiguration"
    static let route = RESTRoute("GET", "/2015-03-31/functions/{FunctionName}/configuration")

    static func write(_ function: LambdaFunction, to json: inout JSONWriter) { function.write(to: &json) }
}

enum ListVersionsByFunction: FunctionQuery {
    static let name = "ListVersionsByFunction"
    static let route = RESTRoute("GET", "/2015-03-31/functions/{FunctionName}/versions")

    static func write(_ function: LambdaFunction, to json: inout JSONWriter) {
        var latest = function
        latest.arn.qualifier = FunctionARN.latest
        json.member("Versions", objects: [latest])
    }
}

/// Always empty, since code signing is not supported. Exists because Terraform calls it.
enum GetFunctionCodeSigningConfig: FunctionQuery {
    static let name = "GetFunctionCodeSigningConfig"
    static let route = RESTRoute("GET", "/2020-06-30/functions/{FunctionName}/code-signing-config")

    static func write(_ function: LambdaFunction, to json: inout JSONWriter) {}
}

/// Always empty, since no function has reserved concurrency.
enum GetFunctionConcurrency: FunctionQuery {
    static let name = "GetFunctionConcurrency"
    static let route = RESTRoute("GET", "/2019-09-30/functions/{FunctionName}/concurrency")

    static func write(_ function: LambdaFunction, to json: inout JSONWriter) {}
}

enum ListFunctions: RESTOperation {
    static let name = "ListFunctions"
    static let cost = CostClass.query
    static let route = RESTRoute("GET", "/2015-03-31/functions")
    static let isReadOnly = true
    private static let pageSizeMax = 50

    struct Input: InputStructure {
        /// The name of the last function on the previous page.
        let marker: String
        let maxItems: String?
        /// If true, the list is empty, since there are no Lambda@Edge functions.
        let isForEdgeReplicas: Bool

        init(reading members: inout Members) {
            marker = members.query("Marker").first ?? ""
            maxItems = members.query("MaxItems").first
            isForEdgeReplicas = members.query("MasterRegion").contains { !$0.isEmpty }
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        guard let requestedCount = Int(input.maxItems ?? "\(pageSizeMax)"), requestedCount > 0 else {
            throw .invalidValue("MaxItems must be a number from 1 on.")
        }
        guard input.marker.utf8.count <= 64 else {
            throw .invalidValue("The Marker is not one that ListFunctions gave.")
        }
        let count = min(requestedCount, pageSizeMax)
        return try call.readOffloaded { store in
            let storedFunctions =
                input.isForEdgeReplicas
                ? [] : try store.functions.list(of: call.account, after: input.marker, limit: count + 1)
            let page = try storedFunctions.prefix(count).map {
                try LambdaFunction($0, of: call.account, in: store.scope).withEnvironmentVisible(to: call)
            }
            return ClosureOutput { json in
                json.member("Functions", objects: page)
                if storedFunctions.count > count, let last = page.last { json.member("NextMarker", last.content.name) }
            }
        }
    }
}
