internal import API
internal import Policies
internal import State

/// The resources that one call watches.
struct WatchSet: Sendable {
    /// One element for each of ``WatchKindProvider/watchKinds``.
    let kinds: [any WatchableResources]
    /// The combined filter of all kinds. Resources of different kinds with the same name wake each other's watchers,
    /// which then find nothing.
    let filter: ResourceFilter
    /// The request's `Rights`: the fingerprint of the rights with which the caller has last read. Nil if the caller
    /// does not ask about changes of its rights.
    let rights: String?

    init(_ kinds: [any WatchableResources], rights: String?) {
        self.rights = rights
        self.kinds = kinds
        filter = ResourceFilter(names: kinds.flatMap(\.filter.names), prefixes: kinds.flatMap(\.filter.prefixes))
    }

    /// The memory that a watcher holds for these resources. Its other memory, such as its connection, is bounded by the
    /// `watchers-max` setting.
    var byteCount: Int { kinds.reduce(0) { $0 + $1.byteCount } }

    func hasOutdatedRights(_ permissions: CallerPermissions, _ call: Call) -> Bool {
        rights != nil && rights != call.rightsFingerprint(permissions)
    }
}

/// The changes in a range of the log that a watcher's caller is allowed to see.
struct VisibleChanges: Sendable {
    /// A change, and the position of its kind in ``WatchSet/kinds``.
    private typealias Entry = (kind: Int, change: any WatchableChange)

    /// The maximum number of changes per response. It can be exceeded because the changes of one log entry are never
    /// split.
    static let changesMax = 250

    /// In log order.
    private var entries: [Entry] = []
    /// The log index up to which the changes are complete.
    private(set) var position: UInt64
    /// Set if the changes in the range have been pruned, or the caller's rights have changed.
    private(set) var mustReadAgain: Bool

    init(position: UInt64, mustReadAgain: Bool = false) {
        self.position = position
        self.mustReadAgain = mustReadAgain
    }

    var count: Int { entries.count }
    func changes(ofKind kind: Int) -> [any WatchableChange] { entries.filter { $0.kind == kind }.map(\.change) }

    /// Finds the changes and only then loads the caller's permissions. The permissions are therefore at least as new as
    /// each change, and a caller who lost access before a change does not learn of it. Runs on any thread.
    ///
    /// - Parameters:
    ///   - end: At most ``Applier/visibleIndex``.
    ///   - limit: The maximum number of changes of each kind to authorize.
    /// - Returns: Nil if the search of a kind would take more than about `costMax` microseconds.
    static func search(
        _ watched: WatchSet, after position: UInt64, through end: UInt64, limit: Int, costMax: Int, _ call: Call
    ) throws(APIError) -> VisibleChanges? {
        // An unbounded scan skips what the caller cannot read. These permissions are also at least as new as `end`.
        let permissions = costMax == .max ? try call.watchPermissions() : nil
        if let permissions, watched.hasOutdatedRights(permissions, call) {
            return VisibleChanges(position: position, mustReadAgain: true)
        }
        var found: [Entry] = []
        var foundThrough = UInt64.max
        var isPruned = false
        var isTooCostly = false
        func search<Resources: WatchableResources>(_ resources: Resources, kind: Int, in store: StateStore) throws {
            switch try store.changes(
                of: resources, after: position, through: end, limit: limit,
                readablePrefixes: permissions.flatMap(Resources.readablePrefixes), costMax: costMax)
            {
            case .pruned: isPruned = true
            case .tooCostly: isTooCostly = true
            case .found(let changes, let through):
                found += changes.map { (kind, $0) }
                foundThrough = min(foundThrough, through)
            }
        }
        try call.store.runQuery { store in
            for (kind, resources) in watched.kinds.enumerated() { try search(resources, kind: kind, in: store) }
        }
        if isPruned { return VisibleChanges(position: end, mustReadAgain: true) }
        return isTooCostly ? nil : try filterReadable(found, of: watched, after: position, through: foundThrough, call)
    }

    /// Puts the changes in log order and keeps those that the caller may read.
    private static func filterReadable(
        _ found: [Entry], of watched: WatchSet, after position: UInt64, through end: UInt64, _ call: Call
    ) throws(APIError) -> VisibleChanges {
        var visible = VisibleChanges(position: end)
        guard !found.isEmpty else { return visible }
        let permissions = try call.watchPermissions()
        // The position must not pass a change that is hidden only until the rights return.
        if watched.hasOutdatedRights(permissions, call) {
            return VisibleChanges(position: position, mustReadAgain: true)
        }
        func wasReadable(_ change: some WatchableChange) -> Bool {
            call.store.changeFeed.formerStates(of: change, after: position).contains {
                (try? $0.filterReadable(by: permissions, call)) != nil
            }
        }
        // The sort is stable, so the changes of one log entry keep their order.
        for (kind, change) in found.sorted(by: { $0.change.index < $1.change.index }) {
            guard change.index <= visible.position else { break }
            guard try call.items.includes(change: change) else { continue }
            if let readable = try change.filterReadable(by: permissions, call) {
                visible.entries.append((kind, readable))
            } else if watched.rights != nil, wasReadable(change) {
                visible.mustReadAgain = true
            }
            if visible.count >= changesMax { visible.position = change.index }
        }
        return visible
    }
}

extension Call {
    func rightsFingerprint(_ permissions: CallerPermissions) -> String {
        let keys = services.state.component(WatcherRegistry.self).keyRights
        return permissions.fingerprint(at: now)
            + keys.fingerprint(for: permissions.caller, in: store, services.state.applier)
    }

    /// Returns the caller's current permissions.
    ///
    /// - Throws: UnrecognizedClientException if the caller no longer exists; AccessDeniedException if a policy denies
    ///   the call itself.
    func watchPermissions() throws(APIError) -> CallerPermissions {
        let permissions = try services.authorizer.permissions(of: self)
        let action = Action(endpoint.action)
        let check = try AccessCheck(self, permissions, on: .any) { _ in nil }
        if try check.isDenied(action) { try check.require(action) }
        return permissions
    }
}
