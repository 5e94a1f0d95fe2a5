internal import API
internal import JSON

/// Attaches labels to a version, moving them from other versions if necessary.
enum LabelParameterVersion: Operation {
    static let name = "LabelParameterVersion"
    static let cost = CostClass.light
    static let isOneProposal = true

    struct Input: InputStructure {
        let name: String
        let version: Int64?
        let labels: [String]

        init(reading members: inout Members) {
            name = members.required("Name", ParameterShapes.name)
            version = members.optional("ParameterVersion", ParameterShapes.version)
            labels = members.required("Labels", ParameterShapes.labels)
        }
    }

    static func isValidLabel(_ label: String) -> Bool {
        label.utf8.allSatisfy(ParameterName.characters.contains)
            && label.utf8.first.map(RequestedParameter.digits.contains) == false
            && !["aws", "ssm"].contains(label.prefix(3).lowercased())
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try RequestedParameter(input.name, .name).id(call))
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let id = try RequestedParameter(input.name, .name).id(call)
        let labels = input.labels.distinct
        return try call.propose(.label(id, version: input.version, labels.filter(isValidLabel))).map {
            result throws(APIError) in
            guard
                case .labelled(let version, _, _)? = try result.mapError({
                    $0.apiError(about: id.name, sentAs: input.name)
                }).get()
            else {
                throw .internalFailure
            }
            return ClosureOutput { json in
                json.list("InvalidLabels", labels.filter { !isValidLabel($0) })
                json.member("ParameterVersion", version)
            }
        }
    }
}

enum UnlabelParameterVersion: Operation {
    static let name = "UnlabelParameterVersion"
    static let cost = CostClass.light
    static let isOneProposal = true

    struct Input: InputStructure {
        let name: String
        let version: Int64
        let labels: [String]

        init(reading members: inout Members) {
            name = members.required("Name", ParameterShapes.name)
            version = members.required("ParameterVersion", ParameterShapes.version)
            labels = members.required("Labels", ParameterShapes.labels)
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try RequestedParameter(input.name, .name).id(call))
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let id = try RequestedParameter(input.name, .name).id(call)
        let labels = input.labels.distinct
        let validLabels = labels.filter(LabelParameterVersion.isValidLabel)
        return try call.propose(.unlabel(id, version: input.version, validLabels)).map { result throws(APIError) in
            guard
                case .unlabelled(let wasRemoved)? = try result.mapError({
                    $0.apiError(about: id.name, sentAs: input.name)
                })
                .get()
            else {
                throw .internalFailure
            }
            let removedLabels = zip(validLabels, wasRemoved).filter(\.1).map(\.0)
            return ClosureOutput { json in
                json.list("InvalidLabels", labels.filter { !removedLabels.contains($0) })
                json.list("RemovedLabels", removedLabels)
            }
        }
    }
}

extension [String] {
    /// The strings without duplicates, in their original order.
    fileprivate var distinct: [String] {
        var seen: Set<String> = []
        return filter { seen.insert($0).inserted }
    }
}

extension ParameterFailure {
    fileprivate func apiError(about name: ParameterName, sentAs text: String) -> APIError {
        self == .notFound
            ? APIError(.parameterNotFound, "Parameter \(text.trimmingSpaces) not found.") : apiError(about: name)
    }
}
