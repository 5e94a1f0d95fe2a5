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
        let secretFilter = secrets.filter
        let parameterFilter = parameters.filter
        filter = ResourceFilter(
            names: secretFilter.names.union(parameterFilter.names),
            prefixes: secretFilter.prefixes + parameterFilter.prefixes)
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
    /// Set if the changes in the range have been pruned, so the client must read its resources again.
    var mustReadAgain = false

    var count: Int { secrets.count + parameters.count }

    /// Finds the changes and only then loads the caller's permissions. The permissions are therefore at least as new as
    /// each change, and a caller who lost access before a change does not learn of it. Runs on any thread.
    ///
    /// - Parameters:
    ///   - end: At most ``Applier/visibleIndex``.
    ///   - limit: The maximum number of changes to authorize.
    /// - Returns: Nil if the search would take more than about `costMax` microseconds.
    static func search(
        _ watched: WatchSet, after position: UInt64, through end: UInt64, limit: Int, costMax: Int, _ call: Call
    ) throws(APIError) -> VisibleChanges? {
        // An unbounded scan skips what the caller cannot read. These permissions are also at least as new as `end`.
        let permissions = costMax == .max ? try WatchSecrets.currentPermissions(of: call) : nil
        let readablePrefixes = (
            secrets: permissions?.readableSecretPrefixes, parameters: permissions?.readableParameterPrefixes
        )
        let results = try call.store.runQuery { store in
            (
                try store.changes(
                    of: watched.secrets, after: position, through: end, limit: limit,
                    readablePrefixes: readablePrefixes.secrets,
                    costMax: costMax),
                try store.changes(
                    of: watched.parameters, after: position, through: end, limit: limit,
                    readablePrefixes: readablePrefixes.parameters,
                    costMax: costMax)
            )
        }
        switch results {
        case (.pruned, _), (_, .pruned): return VisibleChanges(position: end, mustReadAgain: true)
        case (.tooCostly, _), (_, .tooCostly): return nil
        case (.found(let secrets, let secretsEnd), .found(let parameters, let parametersEnd)):
            return try filterReadable(secrets[...], parameters[...], through: min(secretsEnd, parametersEnd), call)
        }
    }

    /// Merges both lists in log order and keeps the changes that the caller may read.
    private static func filterReadable(
        _ secrets: ArraySlice<ChangedSecret>, _ parameters: ArraySlice<ChangedParameter>, through end: UInt64,
        _ call: Call
    ) throws(APIError) -> VisibleChanges {
        var visible = VisibleChanges(position: end)
        var secrets = secrets
        var parameters = parameters
        guard !secrets.isEmpty || !parameters.isEmpty else { return visible }
        let permissions = try WatchSecrets.currentPermissions(of: call)
        while case let index = min(secrets.first?.index ?? .max, parameters.first?.index ?? .max), index <= end {
            while secrets.first?.index == index {
                if let readableSecret = try call.filterReadable(secrets.removeFirst(), by: permissions) {
                    visible.secrets.append(readableSecret)
                }
            }
            while parameters.first?.index == index {
                let parameter = parameters.removeFirst()
                if try call.mayRead(parameter, by: permissions) { visible.parameters.append(parameter) }
            }
            guard visible.count < changesMax else {
                visible.position = index
                break
            }
        }
        return visible
    }
}
