internal import API
internal import JSON
internal import LMDB
internal import NIOCore
internal import State

/// Returns the parameters under a path, with their values.
enum GetParametersByPath: ReadOperation {
    static let name = "GetParametersByPath"
    /// The work budget for one page, roughly in microseconds. It is small because pages are built on the event loop.
    private static let scanBudget = 1_000

    struct Input: InputStructure {
        let path: String
        let isRecursive: Bool
        let filters: [FilterInput]
        let decrypts: Bool
        let limit: Int
        let token: String?

        init(reading members: inout Members) {
            path = members.required("Path", ParameterShapes.name).trimmingSpaces
            isRecursive = members.flag("Recursive")
            filters = members.optional("ParameterFilters", StructureListShape(FilterInput.self)) ?? []
            decrypts = members.flag("WithDecryption")
            limit = Int(members.optional("MaxResults", IntegerShape(range: 1...10)) ?? 10)
            token = members.optional("NextToken", ParameterShapes.token)
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard ParameterPath(input.path) != nil else { throw .malformedPath }
        let arn = call.services.scope.parameterARN(account: call.account, input.path)
        return .identity(arn: arn, displayName: arn)
    }

    static func resourceKey(of input: Input, _ call: Call) -> ResourceKey? { nil }

    static func read(_ input: Input, _ call: Call, _ permissions: CallerPermissions) throws(APIError) -> ByteBuffer {
        guard let path = ParameterPath(input.path) else { throw .malformedPath }
        let reader = ParameterReader(call, permissions)
        try reader.authorizeListing(of: input.path, isRecursive: input.isRecursive)
        var scan = try ParameterScan(
            of: .values, in: input.isRecursive ? .startingWith([path.prefix]) : .oneLevel(path), account: call.account,
            budget: scanBudget, through: call.items, call.store)
        // AWS accepts filters on tags here, and ignores them.
        let filters = try ParameterFilters(
            input.filters.filter { ParameterFilters.Key(named: $0.key) != .tag }, keys: [.type, .keyID, .label])
        let scope = [path.prefix, String(input.isRecursive)] + input.filters.flatMap(\.tokenScope)
        let (matches, cursor) = try scan.page(after: call.cursor(in: input.token, scope), limit: input.limit) {
            record, txn -> (record: ParameterRecord, version: ParameterVersion, primaryRegion: String?)? in
            guard path.contains(record.id.name, isRecursive: input.isRecursive),
                let number = filters.version(in: record),
                let version = try call.store.parameters.version(number, of: record, in: txn),
                filters.matchesAll(version, of: record),
                try !reader.isExcluded(
                    record.id, reader.attributes(of: record, in: txn), from: input.path, isRecursive: input.isRecursive)
            else { return nil }
            return (record, version, try reader.primaryRegion(of: record, decrypts: input.decrypts, in: txn))
        }
        var outputs: [ParameterOutput] = []
        for (id, (record, version, primaryRegion)) in matches {
            let arn = id.arn(in: call.services.scope)
            let value = try reader.readValue(
                version, of: record, arn: arn, primaryRegion: primaryRegion, decrypts: input.decrypts)
            outputs.append(
                ParameterOutput(name: id.name.displayName, arn: arn, selector: nil, version: version, value: value))
        }
        var json = JSONWriter(capacity: outputs.reduce(1_024) { $0 + $1.capacityHint })
        json.object { json in
            json.member("NextToken", ifPresent: call.pageToken(for: cursor, scope))
            json.array("Parameters", outputs) { $1.write(to: &$0) }
        }
        return json.finish()
    }
}

/// Lists the account's parameters without their values. As in AWS, permission for this call reveals every name.
enum DescribeParameters: Operation {
    static let name = "DescribeParameters"
    static let cost = CostClass.query
    static let isReadOnly = true
    /// The work budget for one page, roughly in microseconds.
    private static let scanBudget = 20_000

    struct Input: InputStructure {
        let filters: [FilterInput]
        let legacyFilters: [FilterInput]
        let limit: Int
        let token: String?
        let listsSharedParameters: Bool

        init(reading members: inout Members) {
            legacyFilters = members.optional("Filters", StructureListShape(LegacyFilterInput.self))?.map(\.filter) ?? []
            filters = members.optional("ParameterFilters", StructureListShape(FilterInput.self)) ?? []
            limit = Int(members.optional("MaxResults", IntegerShape(range: 1...50)) ?? 10)
            token = members.optional("NextToken", ParameterShapes.token)
            listsSharedParameters = members.flag("Shared")
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        guard input.filters.isEmpty || input.legacyFilters.isEmpty else {
            throw .invalid("You can use either Filters or ParameterFilters in a single request.")
        }
        let filterInputs = input.filters + input.legacyFilters
        let filters = try ParameterFilters(filterInputs, keys: [.path, .name, .type, .keyID, .tier, .dataType, .tag])
        let scope = filterInputs.flatMap(\.tokenScope)
        let startCursor = try call.cursor(in: input.token, scope)
        // Parameters cannot be shared between accounts, so the list of shared ones is empty.
        let range = input.listsSharedParameters ? .names([]) : filters.range
        return try call.waitUntilVisible().flatMap { _ throws(APIError) in
            try call.offload {
                var scan = try ParameterScan(
                    of: .metadata, in: range, account: call.account, budget: scanBudget / filters.costFactor,
                    through: call.items, call.store)
                return try scan.page(after: startCursor, limit: input.limit) { record, _ in
                    filters.matchesAll(record.currentVersion, of: record) ? record.currentVersion : nil
                }
            }
        }.map { matches, cursor in
            ClosureOutput { json in
                json.member("NextToken", ifPresent: call.pageToken(for: cursor, scope))
                json.array("Parameters", matches) { json, match in
                    json.object {
                        $0.member("ARN", match.id.arn(in: call.services.scope))
                        $0.metadataMembers(describing: match.item, of: match.id.name)
                    }
                }
            }
        }
    }
}
