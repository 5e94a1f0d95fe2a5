internal import API
internal import AuditRecords
internal import JSON
internal import NIOCore
internal import State

/// Waits for changes to resources, and reports those that the caller may read: see
/// docs/reference/api.md#wait-for-changes.
enum WatchSecrets<Main: WatchKindProvider>: Operation {
    static var name: String { "WatchSecrets" }
    static var cost: CostClass { .watch }
    /// The call reveals nothing that the caller could not learn by polling, so it needs no Allow of its own.
    static var isSelfAuthorizing: Bool { true }
    static var isAuditedAsRead: Bool { true }

    struct Input: InputStructure {
        let kinds: [any WatchKind]
        let cursor: String?
        let rights: String?
        let waitSeconds: Int64
        let extendedWaitSeconds: Int64

        init(reading members: inout Members) {
            kinds = Main.watchKinds.map { $0.init(reading: &members) }
            cursor = members.optional("Cursor", StringShape(1...256))
            rights = members.optional("Rights", StringShape(1...256))
            waitSeconds = members.optional("WaitSeconds", IntegerShape(range: 0...300)) ?? 20
            extendedWaitSeconds = members.optional("ExtendedWaitSeconds", IntegerShape(range: 0...300)) ?? 0
        }
    }

    struct Output: OutputStructure {
        let changes: VisibleChanges
        let cursor: String
        let scope: ARNScope
        let rights: String?

        func write(to json: inout JSONWriter) {
            for (number, kind) in Main.watchKinds.enumerated() {
                let list = changes.changes(ofKind: number)
                guard number == 0 || !list.isEmpty else { continue }
                json.array(kind.changesMember, list) { json, change in json.object { change.write(to: &$0, in: scope) }
                }
            }
            json.member("Cursor", cursor)
            if changes.mustReadAgain { json.member("ReadAgain", true) }
            json.member("Rights", ifPresent: rights)
        }
    }

    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool {
        answer.readableBytesView.starts(with: #"{"Changes":[],"Cursor""#.utf8)
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let call = try addressingItems(of: input, call)
        let watchSet = try makeWatchSet(input, call)
        let cursor = input.cursor
        let (waitSeconds, extendedWaitSeconds) = (input.waitSeconds, input.extendedWaitSeconds)
        return try call.whenCurrent().flatMap { call throws(APIError) in
            let permissions = try call.watchPermissions()
            let history = try call.store.runQuery(LogHistory.currentID)
            let cursorCodec = WatchCursorCodec(of: call.account, history: history, call.services.pageTokens)
            // After the read barrier, this node has applied every index that a cursor of this history can refer to.
            let appliedIndex = call.services.state.applier.appliedIndex
            let scope = call.services.scope
            @Sendable func output(_ changes: VisibleChanges, _ call: Call) -> Output {
                let current = changes.mustReadAgain && watchSet.rights != nil ? try? call.watchPermissions() : nil
                return Output(
                    changes: changes, cursor: cursorCodec.cursor(at: changes.position, now: call.now), scope: scope,
                    rights: current.map(call.rightsFingerprint))
            }
            guard let cursor, let position = try cursorCodec.index(of: cursor, now: call.now), position <= appliedIndex
            else { return .now(output(VisibleChanges(position: appliedIndex, mustReadAgain: true), call)) }
            if watchSet.hasOutdatedRights(permissions, call) {
                return .now(output(VisibleChanges(position: position, mustReadAgain: true), call))
            }
            // Stop waiting when the session expires; the client then calls again with its next session.
            let sessionMillisecondsLeft = call.sessionMillisecondsLeft ?? .max
            let wait = TimeAmount.milliseconds(min(waitSeconds * 1_000, sessionMillisecondsLeft))
            let extendedWait = TimeAmount.milliseconds(min(extendedWaitSeconds * 1_000, sessionMillisecondsLeft))
            let watcher = Watcher(call, watchSet, after: position, acknowledgedIndex: appliedIndex, history: history)
            return try watcher.run(for: wait, extendedUpTo: extendedWait).map { visibleChanges in
                let call = call.withCurrentTime()
                call.state.audit?.add { fields in
                    for change in Main.watchKinds.indices.flatMap(visibleChanges.changes) {
                        change.addAuditFields(to: &fields, in: scope)
                    }
                }
                return output(visibleChanges, call)
            }
        }
    }

    private static func makeWatchSet(_ input: Input, _ call: Call) throws(APIError) -> WatchSet {
        guard !input.kinds.allSatisfy(\.isEmpty) else {
            let usages = Main.watchKinds.map { $0.usage }
            let demand = "Give at least one entry in \(usages.map(\.members).joined(separator: ", or in "))."
            throw APIError(.invalidParameter, ([demand] + usages.compactMap(\.hint)).joined(separator: " "))
        }
        return WatchSet(
            try input.kinds.map { kind throws(APIError) in
                let resources = try kind.resources(for: call)
                try call.items.requireWatch(of: resources, kind)
                return resources
            }, rights: input.rights)
    }
}

extension WatchSecrets {
    /// One ARN of a failover region makes the whole watch a failover call.
    private static func addressingItems(of input: Input, _ call: Call) throws(APIError) -> Call {
        var call = call
        for id in input.kinds.flatMap({ $0.itemIDs }) { call = try call.addressing(id) }
        return call
    }
}
