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

    /// - Parameter resourcePrefixes: Returns the prefixes under which a statement is found, or nil to leave it out.
    init(_ policies: [Policy], resourcePrefixes: (Statement) -> Set<[UInt8]>?) {
        var positionsByPrefixes: [[UInt8]: [[UInt8]: [StatementPosition]]] = [:]
        // Many policies repeat the same few Deny statements, so index each distinct statement once.
        var indexedStatements: Set<Statement> = []
        var remainingPairCount = Self.pairsMax
        for (policyNumber, policy) in policies.enumerated() {
            for (number, statement) in policy.statements.enumerated() {
                guard var resources = resourcePrefixes(statement), indexedStatements.insert(statement).inserted else {
                    continue
                }
                let position = StatementPosition(policyIndex: policyNumber, statementIndex: number)
                let actions = statement.actionPrefixes
                // Dropping a statement's only resource would not save a pair.
                if resources.count > 1,
                    actions.count * resources.count > min(Self.pairsPerStatementMax, remainingPairCount)
                {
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

    /// Whether any statement may apply to the action.
    func hasCandidates(for action: Action) -> Bool {
        actionTable.longestPrefix(of: action.lowercasedName.span, in: sections.indices) != nil
    }

    /// Calls `body` with each statement that may apply, possibly more than once. Statements with the longest action and
    /// resource prefixes come first.
    ///
    /// - Parameter body: Returns whether to continue.
    func forEach(candidateFor request: AccessRequest, on name: ResourceName, _ body: (StatementPosition) -> Bool) {
        let resource = name.text.utf8.span.extracting(name.headByteCount...)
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

    var resourcePrefixes: Set<[UInt8]> {
        resources.isInverted ? [[]] : Set(resources.entries.map { Array($0.literalPrefix) })
    }

    /// For an Allow of KMS that a condition limits to some secrets or parameters, as in every grant: the condition key
    /// that holds their ARN, and the literal prefix of that ARN's last field.
    var encryptedResource: (key: ConditionKey, prefix: [UInt8])? {
        guard isAllow, conditions.contains(where: { $0.key == .other("kms:viaservice") && $0.requiresKey }) else {
            return nil
        }
        for condition in conditions {
            guard let type = Self.resourceTypesByContextKey[condition.key], condition.originalValues.count == 1,
                condition.text.hasPrefix("StringLike "),
                let prefix = ResourcePattern(condition.originalValues[0], variables: .variables, use: .identity)?
                    .literalPrefix,
                prefix.starts(with: type.utf8)
            else { continue }
            return (condition.key, Array(prefix))
        }
        return nil
    }

    private static let resourceTypesByContextKey: [ConditionKey: String] = [
        .other("kms:encryptioncontext:secretarn"): "secret:",
        .other("kms:encryptioncontext:parameter_arn"): "parameter/",
    ]
}
