internal import API
internal import Crypto
internal import Encodings
internal import JSON
internal import State

/// Permanently deletes a parameter with its versions, labels and tags.
enum DeleteParameter: Operation {
    static let name = "DeleteParameter"
    static let cost = CostClass.light
    static let isOneProposal = true

    struct Input: InputStructure {
        let name: String

        init(reading members: inout Members) { name = members.required("Name", ParameterShapes.name) }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try RequestedParameter(input.name, .name).id(call))
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.deleteParameters().map { deletedNames throws(APIError) in
            guard !deletedNames.isEmpty else { throw .parameterNotFound }
            return NoOutput()
        }
    }
}

/// Deletes several parameters atomically. Malformed or missing names are listed separately.
enum DeleteParameters: Operation {
    static let name = "DeleteParameters"
    static let cost = CostClass.light
    static let isOneProposal = true

    struct Input: InputStructure {
        let names: [(text: String, name: ParameterName?)]

        init(reading members: inout Members) {
            let texts = Set(members.required("Names", ParameterShapes.names).prefix(ParameterCommand.countMax))
            names = texts.sorted().map { ($0, try? RequestedParameter($0, .name).name) }
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource {
        let names = Set(input.names.compactMap(\.name)).sorted { $0.path < $1.path }
        return names.isEmpty
            ? .any : .capability(ParameterResource(names.map { ParameterID(account: call.account, name: $0) }))
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.deleteParameters().map { deletedNames in
            ClosureOutput { json in
                json.list("DeletedParameters", input.names.filter { deletedNames.contains($0.name) }.map(\.text))
                json.list(
                    "InvalidParameters",
                    input.names.filter { !deletedNames.contains($0.name) }.map(\.text.redactingTokens))
            }
        }
    }
}

extension Call {
    /// - Returns: The names of the call's parameters that existed.
    fileprivate func deleteParameters() throws(APIError) -> Reply<[ParameterName?]> {
        if try mayRemoveAnyProtection() { return try proposeDeletion(.delete(parameterIDs)) }
        return try whenVisible(parameterIDs.map(\.resource)).flatMap { call throws(APIError) in
            try call.deleteCheckingProtection()
        }
    }

    /// `apply` refuses the deletion if a parameter gets a key or other tags after this check.
    private func deleteCheckingProtection() throws(APIError) -> Reply<[ParameterName?]> {
        let ids = parameterIDs
        let records = try store.runQuery { try ids.map($0.parameters.parameter) }
        let fingerprint = Digest(tagsOfParameters: records.map { $0?.tags ?? [] })
        guard state.permit?.resourceFingerprint ?? fingerprint == fingerprint else { throw .accessChanged }
        for case let record? in records where try isProtected(record) { try authorizeRemovingProtection(of: record) }
        var call = self
        call.state.permit?.resourceFingerprint = fingerprint
        let withoutKey = zip(ids, records).filter { $1?.hasCustomerKey != true }.map(\.0)
        return try call.proposeDeletion(.delete(ids, expectingNoKey: withoutKey))
    }

    private func proposeDeletion(_ command: ParameterCommand) throws(APIError) -> Reply<[ParameterName?]> {
        try propose(command).map { result throws(APIError) in
            if case .failure(let failure) = result { throw failure.apiError }
            guard case .success(.deleted(let types)?) = result else { throw .internalFailure }
            return zip(parameterIDs, types).filter { $1 != nil }.map(\.0.name)
        }
    }
}
