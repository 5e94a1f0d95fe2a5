internal import API
internal import ParameterStore
internal import Secrets
internal import State

/// The secrets and parameters that one call watches.
struct WatchSet: Sendable {
    let secrets: WatchedSecrets
    let parameters: WatchedParameters
    /// The combined filter for secrets and parameters. A secret and a parameter with the same name wake each other's
    /// watchers, which then find nothing.
    let filter: ResourceFilter

    init(_ secrets: WatchedSecrets, _ parameters: WatchedParameters) {
        self.secrets = secrets
        self.parameters = parameters
        let one = secrets.filter
        let other = parameters.filter
        filter = ResourceFilter(names: one.names.union(other.names), prefixes: one.prefixes + other.prefixes)
    }

    /// The memory that a watcher holds for these resources. Its other memory, such as its connection, is bounded by the
    /// `watchers-max` setting.
    var byteCount: Int { secrets.filter.byteCount + parameters.filter.byteCount + secrets.suffixByteCount }
}

/// The changes in a range of the log that a watcher's caller is allowed to see.
struct VisibleChanges: Sendable {
    /// The maximum number of changes per response. It can be exceeded because the changes of one log entry are never
    /// split.
    static let changesMax = 250

    var secrets: [ChangedSecret] = []
    var parameters: [ChangedParameter] = []
    /// The log index up to which both lists are complete.
    var position: UInt64
    var mustReadAgain = false

    var count: Int { secrets.count + parameters.count }

    /// Finds the changes and only then loads the caller's permissions. The permissions are therefore at least as new as
    /// each change, and a caller who lost access before a change does not learn of it. Runs on any thread.
    ///
    /// - Parameters:
    ///   - end: At most ``Applier/visibleIndex``.
    ///   - limit: The maximum number of changes to authorize.
    /// - Returns: Nil if the search would take more than about `effortMax` microseconds.
    static func search(
        _ watched: WatchSet, after position: UInt64, through end: UInt64, limit: Int, effortMax: Int, _ call: Call
    ) throws(APIError) -> VisibleChanges? {
        // An unbounded scan skips what the caller cannot read. These permissions are also at least as new as `end`.
        let rights = effortMax == .max ? try WatchSecrets.rights(of: call) : nil
        let reach = (secrets: rights?.readableSecretPrefixes, parameters: rights?.parameterReach)
        let found = try call.store.runQuery { store in
            (
                try store.changes(
                    of: watched.secrets, after: position, through: end, limit: limit, reach: reach.secrets,
                    costMax: effortMax),
                try store.changes(
                    of: watched.parameters, after: position, through: end, limit: limit, reach: reach.parameters,
                    costMax: effortMax)
            )
        }
        switch found {
        case (.pruned, _), (_, .pruned): return VisibleChanges(position: end, mustReadAgain: true)
        case (.tooCostly, _), (_, .tooCostly): return nil
        case (.found(let secrets, let one), .found(let parameters, let other)):
            return try readable(secrets[...], parameters[...], through: min(one, other), call)
        }
    }

    /// Merges both lists in log order and keeps the changes that the caller may read.
    private static func readable(
        _ secrets: ArraySlice<ChangedSecret>, _ parameters: ArraySlice<ChangedParameter>, through end: UInt64,
        _ call: Call
    ) throws(APIError) -> VisibleChanges {
        var visible = VisibleChanges(position: end)
        var secrets = secrets
        var parameters = parameters
        guard !secrets.isEmpty || !parameters.isEmpty else { return visible }
        let rights = try WatchSecrets.rights(of: call)
        while case let index = min(secrets.first?.index ?? .max, parameters.first?.index ?? .max), index <= end {
            while secrets.first?.index == index {
                if let shown = try call.readable(secrets.removeFirst(), by: rights) { visible.secrets.append(shown) }
            }
            while parameters.first?.index == index {
                let parameter = parameters.removeFirst()
                if try call.mayRead(parameter, by: rights) { visible.parameters.append(parameter) }
            }
            guard visible.count < changesMax else {
                visible.position = index
                break
            }
        }
        return visible
    }
}
