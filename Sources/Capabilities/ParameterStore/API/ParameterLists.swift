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
        let folder = ResourceKey(account: call.account, name: path.prefix)
        try call.requireNotTakenOver([ItemSelector(.parameter, folder, match: input.isRecursive ? .prefix : .name)])
        // AWS accepts filters on tags here, and ignores them.
        let filters = try ParameterFilters(
            input.filters.filter { ParameterFilters.Key(named: $0.key) != .tag }, keys: [.type, .keyID, .label])
        let scope = [path.prefix, String(input.isRecursive)] + input.filters.flatMap(\.tokenScope)
        var scan = ParameterScan(
            of: call.account, after: try call.cursor(in: input.token, scope), budget: scanBudget, in: call.store)
        let (matches, cursor) = try reader.query { txn in
            try scan.page(
                of: input.isRecursive ? .startingWith([path.prefix]) : .oneLevel(path), limit: input.limit, in: txn
            ) {
                record -> (record: ParameterRecord, version: ParameterVersion, primaryRegion: String?)? in
                guard path.contains(record.id.name, isRecursive: input.isRecursive),
                    let number = filters.version(in: record),
                    let version = try call.store.parameters.version(number, of: record, in: txn),
                    filters.matchesAll(version, of: record),
                    try call.reaches(ItemSelector(.parameter, record.id.resource)),
                    try !reader.isExcluded(
                        record.id, reader.attributes(of: record, in: txn), from: input.path,
                        isRecursive: input.isRecursive)
                else { return nil }
                return (record, version, try reader.primaryRegion(of: record, decrypts: input.decrypts, in: txn))
            }
        }
        try call.requireNotTakenOver(matches.map { ItemSelector(.parameter, $0.record.id.resource) })
        // An empty answer for a path outside the rule would say that the other region has nothing there.
        if matches.isEmpty, input.token?.isEmpty != false {
            try call.requireReachable(ItemSelector(.parameter, folder, match: .prefix))
        }
        var outputs: [ParameterOutput] = []
        for (record, version, primaryRegion) in matches {
            let id = record.id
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

    /// An empty answer for names outside the rules would say that the other region has nothing there.
    private static func requireRule(touching range: ParameterScan.Range, _ call: Call) throws(APIError) {
        let prefixes: [String] =
            switch range {
            case .names(let names): names.map(\.path)
            case .startingWith(let prefixes): prefixes
            case .oneLevel(let path): [path.prefix]
            }
        for prefix in prefixes where prefix != "/" {
            let key = ResourceKey(account: call.account, name: prefix)
            try call.requireReachable(ItemSelector(.parameter, key, match: .prefix), unless: { false })
        }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        guard input.filters.isEmpty || input.legacyFilters.isEmpty else {
            throw .invalid("You can use either Filters or ParameterFilters in a single request.")
        }
        let filterInputs = input.filters + input.legacyFilters
        let filters = try ParameterFilters(filterInputs, keys: [.path, .name, .type, .keyID, .tier, .dataType, .tag])
        let scope = filterInputs.flatMap(\.tokenScope)
        let account = call.account
        let startCursor = try call.cursor(in: input.token, scope)
        // Parameters cannot be shared between accounts, so the list of shared ones is empty.
        let range = input.listsSharedParameters ? .names([]) : filters.range
        return try call.readOffloaded { store in
            var scan = ParameterScan(
                of: account, after: startCursor, budget: scanBudget / filters.costFactor, in: store)
            return try store.environment.read { txn in
                try scan.page(of: range, limit: input.limit, in: txn) {
                    try filters.matchesAll($0.currentVersion, of: $0)
                        && call.reaches(ItemSelector(.parameter, $0.id.resource)) ? $0 : nil
                }
            }
        }.map { page throws(APIError) in
            let (records, cursor) = page
            if call.failover != nil, records.isEmpty, startCursor == nil { try requireRule(touching: range, call) }
            return ClosureOutput { json in
                json.member("NextToken", ifPresent: call.pageToken(for: cursor, scope))
                json.array("Parameters", records) { json, record in
                    json.object {
                        $0.member("ARN", record.id.arn(in: call.services.scope))
                        $0.metadataMembers(describing: record.currentVersion, of: record.id.name)
                    }
                }
            }
        }
    }
}
