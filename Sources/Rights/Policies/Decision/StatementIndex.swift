/// Finds the statements of many policies that can concern a request at all: by what their actions begin with before the first wildcard, then by
/// what their resources begin with.
struct StatementIndex: Sendable {
    /// Statements with more pairs of action and resource count as concerning every resource, so that the index stays small.
    private static let pairsPerStatementMax = 256
    /// So do those that come when there are as many pairs.
    private static let pairsMax = 16_384

    private var actions = PrefixTable()
    private var resources = PrefixTable()
    /// For each text of `actions`: its section in `resources`.
    private var sections: [Range<Int>] = []
    /// For each text of `resources`: its part of `places`.
    private var placeRanges: [Range<Int>] = []
    private var places: [StatementPlace] = []

    init(_ policies: [Policy]) {
        var groups: [[UInt8]: [[UInt8]: [StatementPlace]]] = [:]
        // Many policies repeat the same few denials: one of each is enough.
        var known: Set<Statement> = []
        var pairsLeft = Self.pairsMax
        for (policyNumber, policy) in policies.enumerated() {
            for (number, statement) in policy.statements.enumerated() where known.insert(statement).inserted {
                let place = StatementPlace(policy: policyNumber, statement: number)
                let actions = statement.actionBeginnings
                var resources = statement.resourceBeginnings
                if actions.count * resources.count > min(Self.pairsPerStatementMax, pairsLeft) { resources = [[]] }
                pairsLeft -= min(pairsLeft, actions.count * resources.count)
                for action in actions {
                    for resource in resources { groups[action, default: [:]][resource, default: []].append(place) }
                }
            }
        }
        let inOrder = groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        _ = actions.append(inOrder.map(\.key))
        for (_, group) in inOrder {
            let inOrder = group.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            sections.append(resources.append(inOrder.map(\.key)))
            for (_, found) in inOrder {
                placeRanges.append(places.count..<places.count + found.count)
                places += found
            }
        }
    }

    /// Calls `body` with each statement that may apply; with some of them more than once. Those that name most of the action and the resource
    /// come first.
    ///
    /// - Parameter body: Returns whether to go on.
    func forEach(concerning request: AccessRequest, _ body: (StatementPlace) -> Bool) {
        let resource = request.resource.text.utf8.span.extracting(request.resource.headCount...)
        var action = actions.longestPrefix(of: request.action.folded.span, in: sections.indices)
        while let actionNumber = action {
            var group = resources.longestPrefix(of: resource, in: sections[actionNumber])
            while let number = group {
                for position in placeRanges[number] {
                    guard body(places[position]) else { return }
                }
                group = resources.nextShorter(than: number)
            }
            action = actions.nextShorter(than: actionNumber)
        }
    }
}

extension Statement {
    fileprivate var actionBeginnings: Set<[UInt8]> {
        actions.isInverted ? [[]] : Set(actions.entries.map { Array($0.bytes[..<$0.literalCount]) })
    }

    fileprivate var resourceBeginnings: Set<[UInt8]> { resources.isInverted ? [[]] : Set(resources.entries.map { Array($0.literal) }) }
}
