/// Finds the statements of many policies that may apply to a request. Indexed by each action's literal prefix (the part
/// before the first wildcard), then by each resource's.
struct StatementIndex: Sendable {
    /// A statement with more action-resource pairs than this is indexed as matching every resource, to keep the index
    /// small.
    private static let pairsPerStatementMax = 256
    /// Limit on the total number of pairs. Statements that would exceed it are also indexed as matching every resource.
    private static let pairsMax = 16_384

    private var actionTable = PrefixTable()
    private var resourceTable = PrefixTable()
    /// For each entry of `actionTable`, its section in `resourceTable`.
    private var sections: [Range<Int>] = []
    /// For each entry of `resourceTable`, its range in `positions`.
    private var positionRanges: [Range<Int>] = []
    private var positions: [StatementPosition] = []

    init(_ policies: [Policy]) {
        var positionsByPrefixes: [[UInt8]: [[UInt8]: [StatementPosition]]] = [:]
        // Many policies repeat the same few Deny statements, so index each distinct statement once.
        var indexedStatements: Set<Statement> = []
        var remainingPairCount = Self.pairsMax
        for (policyNumber, policy) in policies.enumerated() {
            for (number, statement) in policy.statements.enumerated() where indexedStatements.insert(statement).inserted
            {
                let position = StatementPosition(policyIndex: policyNumber, statementIndex: number)
                let actions = statement.actionPrefixes
                var resources = statement.resourcePrefixes
                if actions.count * resources.count > min(Self.pairsPerStatementMax, remainingPairCount) {
                    resources = [[]]
                }
                remainingPairCount -= min(remainingPairCount, actions.count * resources.count)
                for action in actions {
                    for resource in resources {
                        positionsByPrefixes[action, default: [:]][resource, default: []].append(position)
                    }
                }
            }
        }
        let sortedEntries = positionsByPrefixes.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        _ = actionTable.append(sortedEntries.map(\.key))
        for (_, group) in sortedEntries {
            let sortedEntries = group.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            sections.append(resourceTable.append(sortedEntries.map(\.key)))
            for (_, statementPositions) in sortedEntries {
                positionRanges.append(positions.count..<positions.count + statementPositions.count)
                positions += statementPositions
            }
        }
    }

    /// Calls `body` with each statement that may apply, possibly more than once. Statements with the longest action and
    /// resource prefixes come first.
    ///
    /// - Parameter body: Returns whether to continue.
    func forEach(candidateFor request: AccessRequest, _ body: (StatementPosition) -> Bool) {
        let resource = request.resource.text.utf8.span.extracting(request.resource.headByteCount...)
        var action = actionTable.longestPrefix(of: request.action.lowercasedName.span, in: sections.indices)
        while let actionNumber = action {
            var group = resourceTable.longestPrefix(of: resource, in: sections[actionNumber])
            while let number = group {
                for position in positionRanges[number] {
                    guard body(positions[position]) else { return }
                }
                group = resourceTable.nextShorterPrefix(than: number)
            }
            action = actionTable.nextShorterPrefix(than: actionNumber)
        }
    }
}

extension Statement {
    fileprivate var actionPrefixes: Set<[UInt8]> {
        actions.isInverted ? [[]] : Set(actions.entries.map { Array($0.bytes[..<$0.literalPrefixLength]) })
    }

    fileprivate var resourcePrefixes: Set<[UInt8]> {
        resources.isInverted ? [[]] : Set(resources.entries.map { Array($0.literalPrefix) })
    }
}
