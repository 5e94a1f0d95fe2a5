/// Finds the statements of many policies that may apply to a request. Indexed by each action's literal prefix (the part
/// before the first wildcard), then by each resource's.
struct StatementIndex: Sendable {
    /// A statement with more action-resource pairs than this is indexed as matching every resource, to keep the index
    /// small.
    private static let pairsPerStatementMax = 256
    /// Limit on the total number of pairs. Statements that would exceed it are also indexed as matching every resource.
    private static let pairsMax = 16_384

    private var actions = PrefixTable()
    private var resources = PrefixTable()
    /// For each entry of `actions`, its section in `resources`.
    private var sections: [Range<Int>] = []
    /// For each entry of `resources`, its range in `positions`.
    private var positionRanges: [Range<Int>] = []
    private var positions: [StatementPosition] = []

    init(_ policies: [Policy]) {
        var groups: [[UInt8]: [[UInt8]: [StatementPosition]]] = [:]
        // Many policies repeat the same few Deny statements, so index each distinct statement once.
        var seen: Set<Statement> = []
        var pairsLeft = Self.pairsMax
        for (policyNumber, policy) in policies.enumerated() {
            for (number, statement) in policy.statements.enumerated() where seen.insert(statement).inserted {
                let position = StatementPosition(policy: policyNumber, statement: number)
                let actions = statement.actionPrefixes
                var resources = statement.resourcePrefixes
                if actions.count * resources.count > min(Self.pairsPerStatementMax, pairsLeft) { resources = [[]] }
                pairsLeft -= min(pairsLeft, actions.count * resources.count)
                for action in actions {
                    for resource in resources { groups[action, default: [:]][resource, default: []].append(position) }
                }
            }
        }
        let inOrder = groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        _ = actions.append(inOrder.map(\.key))
        for (_, group) in inOrder {
            let inOrder = group.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            sections.append(resources.append(inOrder.map(\.key)))
            for (_, found) in inOrder {
                positionRanges.append(positions.count..<positions.count + found.count)
                positions += found
            }
        }
    }

    /// Calls `body` with each statement that may apply, possibly more than once. Statements with the longest action and
    /// resource prefixes come first.
    ///
    /// - Parameter body: Returns whether to continue.
    func forEach(candidateFor request: AccessRequest, _ body: (StatementPosition) -> Bool) {
        let resource = request.resource.text.utf8.span.extracting(request.resource.headByteCount...)
        var action = actions.longestPrefix(of: request.action.lowercasedName.span, in: sections.indices)
        while let actionNumber = action {
            var group = resources.longestPrefix(of: resource, in: sections[actionNumber])
            while let number = group {
                for position in positionRanges[number] {
                    guard body(positions[position]) else { return }
                }
                group = resources.nextShorter(than: number)
            }
            action = actions.nextShorter(than: actionNumber)
        }
    }
}

extension Statement {
    fileprivate var actionPrefixes: Set<[UInt8]> {
        actions.isInverted ? [[]] : Set(actions.entries.map { Array($0.bytes[..<$0.literalCount]) })
    }

    fileprivate var resourcePrefixes: Set<[UInt8]> {
        resources.isInverted ? [[]] : Set(resources.entries.map { Array($0.literalPrefix) })
    }
}
