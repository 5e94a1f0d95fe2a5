package import AuditRecords
package import JSON
package import State

/// A kind of resource that the watch call covers. An instance holds the request's members for that kind.
package protocol WatchKind: InputStructure {
    /// The names of the request's members, such as `A or B`, and a hint, for the error about an empty request.
    static var usage: (members: String, hint: String?) { get }
    /// The response's member that lists the changes.
    static var changesMember: StaticString { get }
    static var requiredComponents: [any Component.Type] { get }

    var isEmpty: Bool { get }
    /// The names and ARNs of the single items to watch.
    var itemIDs: [String] { get }
    /// - Throws: InvalidParameterException if an entry cannot name a resource of this kind.
    func resources(for call: Call) throws(APIError) -> any WatchableResources

    /// The watched prefixes, except the one that stands for all items.
    var namePrefixes: [String] { get }
    /// The watched names that the caller could read if they did not exist. A refusal of these reveals nothing.
    func readableNames(for call: Call) throws(APIError) -> [ResourceKey]
    /// Whether ``Call/items`` includes an item under the prefix that the caller may read. It examines only the first
    /// items, since it runs on the event loop.
    func hasReadableItem(under prefix: String, _ call: Call) throws(APIError) -> Bool
}

/// The resources of one kind that a watch call covers.
package protocol WatchableResources: WatchedResources where Change: WatchableChange {
    /// The resource prefixes under which the caller's own policies may allow reading; nil if unrestricted.
    static func readablePrefixes(by permissions: CallerPermissions) -> Set<[UInt8]>?

    /// The memory that a waiting call holds for these resources.
    var byteCount: Int { get }
}

/// A change that a watch call may report.
package protocol WatchableChange: ChangedResource {
    static var itemKind: ItemSelector.Kind { get }
    /// Where a replica's primary was at the time of the change.
    var primaryRegion: String? { get }

    /// Returns the part of the change that the caller may read, or could read before a deletion; nil if there is none.
    func filterReadable(by permissions: CallerPermissions, _ call: Call) throws(APIError) -> Self?
    /// Names the resource in the call's audit record.
    func addAuditFields(to fields: inout AuditFields, in scope: ARNScope)
    /// Writes the members of the change's entry in the response.
    func write(to json: inout JSONWriter, in scope: ARNScope)
}
