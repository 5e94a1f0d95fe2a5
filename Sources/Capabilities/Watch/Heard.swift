internal import API
internal import ParameterStore
internal import Secrets
internal import State

/// All that one call watches.
struct Watched: Sendable {
    let secrets: WatchedSecrets
    let parameters: WatchedParameters
    /// Of both. A secret and a parameter of one name wake each other's watchers, who then find nothing.
    let filter: ResourceFilter

    init(_ secrets: WatchedSecrets, _ parameters: WatchedParameters) {
        (self.secrets, self.parameters) = (secrets, parameters)
        let (one, other) = (secrets.filter, parameters.filter)
        filter = ResourceFilter(names: one.names.union(other.names), prefixes: one.prefixes + other.prefixes)
    }

    /// The memory that a watcher holds for this. The setting `watchers-max` limits what it holds besides, such as its connection.
    var byteCount: Int { secrets.filter.byteCount + parameters.filter.byteCount + secrets.suffixByteCount }
}

/// What a watcher may know of a part of the log.
struct Heard: Sendable {
    /// Most changes in an answer, unless the last entry of the log has made more.
    static let changesMax = 250

    var secrets: [ChangedSecret] = []
    var parameters: [ChangedParameter] = []
    /// The log index up to which both lists are complete.
    var position: UInt64
    var mustReadAgain = false

    var count: Int { secrets.count + parameters.count }

    /// Finds the changes, and then takes the caller's rights. So the rights are at least as new as each change, and whoever has lost a right
    /// before a change does not hear of that change. Runs on any thread.
    ///
    /// - Parameters:
    ///   - end: At most ``Applier/visibleIndex``.
    ///   - limit: Most changes to decide about.
    /// - Returns: Nil if it takes more than about `effortMax` microseconds.
    static func search(
        _ watched: Watched, after position: UInt64, through end: UInt64, limit: Int, effortMax: Int, _ call: Call
    ) throws(APIError) -> Heard? {
        // A long walk leaves out what the caller cannot read. These rights are at least as new as `end`, too.
        let rights = effortMax == .max ? try WatchSecrets.rights(of: call) : nil
        let reach = (secrets: rights?.secretReach, parameters: rights?.parameterReach)
        let found = try call.store.ask { store in
            (
                try store.changes(of: watched.secrets, after: position, through: end, limit: limit, reach: reach.secrets, effortMax: effortMax),
                try store.changes(of: watched.parameters, after: position, through: end, limit: limit, reach: reach.parameters, effortMax: effortMax)
            )
        }
        switch found {
        case (.forgotten, _), (_, .forgotten): return Heard(position: end, mustReadAgain: true)
        case (.tooCostly, _), (_, .tooCostly): return nil
        case (.found(let secrets, let one), .found(let parameters, let other)):
            return try readable(secrets[...], parameters[...], through: min(one, other), call)
        }
    }

    /// Goes through both lists in the order of the log.
    private static func readable(
        _ secrets: ArraySlice<ChangedSecret>, _ parameters: ArraySlice<ChangedParameter>, through end: UInt64, _ call: Call
    ) throws(APIError) -> Heard {
        var (heard, secrets, parameters) = (Heard(position: end), secrets, parameters)
        guard !secrets.isEmpty || !parameters.isEmpty else { return heard }
        let rights = try WatchSecrets.rights(of: call)
        while case let index = min(secrets.first?.index ?? .max, parameters.first?.index ?? .max), index <= end {
            while secrets.first?.index == index {
                if let shown = try call.readable(secrets.removeFirst(), by: rights) { heard.secrets.append(shown) }
            }
            while parameters.first?.index == index {
                let parameter = parameters.removeFirst()
                if try call.mayRead(parameter, by: rights) { heard.parameters.append(parameter) }
            }
            guard heard.count < changesMax else {
                heard.position = index
                break
            }
        }
        return heard
    }
}
