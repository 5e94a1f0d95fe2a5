internal import ByteCodec

/// All that the replicated state consists of: the kernel's commands and tables, and those of each capability. Made once, at the start.
package final class Schema: Sendable {
    /// In the order of snapshots.
    package let tables: [TableDescription]
    /// In the order of their capabilities, which feeds the state hash.
    package let observers: [any StateObserver]
    package let refusals: [any StateRefusal.Type]
    /// The tables with anything under the cluster's keys, in the order of the sweep.
    let sweeps: [(table: TableDescription, rule: SweepRule)]
    /// The numbers at which the sweep can stand: those of ``sweeps``, and that of ``SweepPlace/start``.
    let sweptTables: Set<SweptTable>
    /// By level.
    let migrations: [Migration]
    let pairedClusters: (any PairedClusters)?
    /// In the order of their capabilities.
    let salvageSteps: [Salvage.Step]
    let overdueListers: [OverdueDeletion.Lister]
    let commandDecoders: TagDecoders<any StateCommand>
    let answerDecoders: TagDecoders<any StateAnswer>
    let refusalDecoders: TagDecoders<any StateRefusal>
    private let contexts: [any AnyObject & Sendable]

    /// - Precondition: No tag, and no name, place or sweep number of a table, stands twice.
    package init(_ capabilities: [StateDescription]) {
        let all = [.kernel] + capabilities
        tables = all.flatMap(\.tables).sorted { $0.place < $1.place }
        sweeps = tables.compactMap { table in table.sweep.map { (table, $0) } }.sorted { $0.rule.number < $1.rule.number }
        precondition(Set(tables.map(\.name)).count == tables.count, "two tables have one name")
        precondition(Set(tables.map(\.place)).count == tables.count, "two tables have one place in snapshots")
        precondition(Set(sweeps.map(\.rule.number)).count == sweeps.count, "two tables have one number in the sweep")
        sweptTables = Set(sweeps.map(\.rule.number) + [SweepPlace.start.table])
        migrations = all.flatMap(\.migrations).sorted { $0.level < $1.level }
        observers = all.flatMap(\.observers)
        pairedClusters = observers.lazy.compactMap { $0 as? any PairedClusters }.first
        contexts = all.compactMap(\.context)
        salvageSteps = all.compactMap(\.salvage)
        overdueListers = all.compactMap(\.overdue)
        refusals = all.flatMap(\.refusals)

        var commands = TagDecoders<any StateCommand>()
        var answers = TagDecoders<any StateAnswer>(reserved: Outcome.ownTags)
        var failures = TagDecoders<any StateRefusal>(reserved: StoreFailure.ownTags)
        for type in all.flatMap(\.commands) where type != RekeyCommand.self {
            commands.add(type.tags) { tag, reader throws(DecodingFailure) in try type.init(tag: tag, from: &reader) }
        }
        // A step of the sweep names a table, and only the schema knows which there are.
        commands.add(RekeyCommand.tags) { [sweptTables] tag, reader throws(DecodingFailure) in
            let command = try RekeyCommand(tag: tag, from: &reader)
            if case .sweep(let table) = command, !sweptTables.contains(table) { throw .unknownValue }
            return command
        }
        for type in all.flatMap(\.answers) {
            answers.add(type.tags) { tag, reader throws(DecodingFailure) in try type.init(tag: tag, from: &reader) }
        }
        for type in refusals { failures.add(type.tags) { tag, reader throws(DecodingFailure) in try type.init(tag: tag, from: &reader) } }
        (commandDecoders, answerDecoders, refusalDecoders) = (commands, answers, failures)
    }

    /// The context that a capability's ``StateDescription`` has brought.
    package func context<Context: AnyObject>(_: Context.Type) -> Context {
        for context in contexts where type(of: context) == Context.self { return unsafeDowncast(context, to: Context.self) }
        preconditionFailure("no description has brought a \(Context.self)")
    }

    /// Refuses a snapshot with a table that this program does not know, and so could not install.
    func checkTables(ofSnapshot names: [String]) throws(SnapshotError) {
        for name in names where !tables.contains(where: { $0.name == name }) {
            throw .contradictory("it has a table '\(name)', which does not exist")
        }
    }

    func table(named name: String) -> TableDescription? { tables.first { $0.name == name } }

    func sweep(of number: SweptTable) -> (table: TableDescription, rule: SweepRule)? { sweeps.first { $0.rule.number == number } }
}
