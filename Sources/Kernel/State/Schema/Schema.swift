internal import ByteCodec

/// The definition of the replicated state: the commands and tables of the kernel and of each capability. Created once,
/// at startup.
package final class Schema: Sendable {
    /// All tables, in snapshot order.
    package let tables: [TableDescription]
    let rows: [any StateRow.Type]
    /// The observers, in the order of their capabilities. This order affects the state hash.
    package let observers: [any StateObserver]
    package let refusals: [any StateRefusal.Type]
    package let comparisonRules: [ComparisonRule]
    /// The tables that hold data under the cluster's keys, in sweep order.
    let sweeps: [(table: TableDescription, rule: SweepRule)]
    /// The table numbers that the sweep's position can have: those of ``sweeps``, and that of ``SweepCursor/start``.
    let sweptTables: Set<SweptTable>
    /// Sorted by level.
    let migrations: [Migration]
    package let pairedClusters: (any PairedClusterRegistry)?
    /// In the order of their capabilities.
    let salvageSteps: [Salvage.Step]
    let overdueDeletionListers: [OverdueDeletion.Lister]
    let commandDecoders: TagDecoders<any StateCommand>
    let answerDecoders: TagDecoders<any StateAnswer>
    let refusalDecoders: TagDecoders<any StateRefusal>
    private let contexts: [any AnyObject & Sendable]

    /// - Precondition: Tags are unique, as are the tables' names, snapshot orders and sweep numbers.
    package init(_ capabilities: [StateDescription]) {
        let descriptions = [.kernel] + capabilities
        tables = descriptions.flatMap(\.tables).sorted { $0.snapshotOrder < $1.snapshotOrder }
        sweeps = tables.compactMap { table in table.sweep.map { (table, $0) } }.sorted {
            $0.rule.number < $1.rule.number
        }
        precondition(Set(tables.map(\.name)).count == tables.count, "two tables have the same name")
        precondition(Set(tables.map(\.snapshotOrder)).count == tables.count, "two tables have the same snapshot order")
        precondition(Set(sweeps.map(\.rule.number)).count == sweeps.count, "two tables have the same sweep number")
        sweptTables = Set(sweeps.map(\.rule.number) + [SweepCursor.start.table])
        rows = descriptions.flatMap(\.rows)
        migrations = descriptions.flatMap(\.migrations).sorted { $0.level < $1.level }
        observers = descriptions.flatMap(\.observers)
        pairedClusters = observers.lazy.compactMap { $0 as? any PairedClusterRegistry }.first
        contexts = descriptions.compactMap(\.context)
        comparisonRules = descriptions.flatMap(\.comparisonRules)
        salvageSteps = descriptions.compactMap(\.salvage)
        overdueDeletionListers = descriptions.compactMap(\.listOverdueDeletions)
        refusals = descriptions.flatMap(\.refusals)

        var commands = TagDecoders<any StateCommand>()
        var answers = TagDecoders<any StateAnswer>(reserved: Outcome.kernelTags)
        var failures = TagDecoders<any StateRefusal>(reserved: StoreFailure.kernelTags)
        for type in descriptions.flatMap(\.commands) where type != RekeyCommand.self {
            commands.add(type.tags) { tag, reader throws(DecodingFailure) in try type.init(tag: tag, from: &reader) }
        }
        // A sweep command names a table, which only the schema can validate.
        commands.add(RekeyCommand.tags) { [sweptTables] tag, reader throws(DecodingFailure) in
            let command = try RekeyCommand(tag: tag, from: &reader)
            if case .sweep(let table) = command, !sweptTables.contains(table) { throw .unknownValue }
            return command
        }
        for type in descriptions.flatMap(\.answers) {
            answers.add(type.tags) { tag, reader throws(DecodingFailure) in try type.init(tag: tag, from: &reader) }
        }
        for type in refusals {
            failures.add(type.tags) { tag, reader throws(DecodingFailure) in try type.init(tag: tag, from: &reader) }
        }
        commandDecoders = commands
        answerDecoders = answers
        refusalDecoders = failures
    }

    /// Returns the context of the given type that a capability's ``StateDescription`` has supplied.
    package func context<Context: AnyObject>(_: Context.Type) -> Context {
        for context in contexts where type(of: context) == Context.self {
            return unsafeDowncast(context, to: Context.self)
        }
        preconditionFailure("no state description supplies a \(Context.self)")
    }

    /// Refuses a snapshot with a table that this program does not know, and so could not install.
    func checkTables(ofSnapshot names: [String]) throws(SnapshotError) {
        for name in names where !tables.contains(where: { $0.name == name }) {
            throw .contradictory("it has a table '\(name)', which does not exist")
        }
    }

    func table(named name: String) -> TableDescription? { tables.first { $0.name == name } }

    func sweep(of number: SweptTable) -> (table: TableDescription, rule: SweepRule)? {
        sweeps.first { $0.rule.number == number }
    }
}
