/// When and where an access key or a role was last used.
package struct LastUse: Codable, Hashable, Sendable {
    /// The time of the use, in seconds since 1970.
    package let at: Int64
    package let region: String
    /// The service prefix used in policies, such as `secretsmanager`.
    package let service: String

    package init(at: Int64, region: String, service: String) {
        self.at = at
        self.region = region
        self.service = service
    }
}

extension AccountIdentities {
    /// Minimum seconds between two recorded uses. Cleanup tools only need a precision of days.
    package static let lastUseIntervalSeconds: Int64 = 3_600

    /// Records that an access key or a role was used.
    ///
    /// - Parameter id: The access key ID, or the role's unique ID. Unknown IDs are ignored.
    /// - Returns: Whether there is a change to persist.
    package mutating func recordUse(of id: String, _ use: LastUse) -> Bool {
        guard lastUse(ofAccessKey: id) != nil || roles[id: id] != nil else { return false }
        if let previousUse = lastUses[id: id]?.use, use.at - previousUse.at < Self.lastUseIntervalSeconds {
            return false
        }
        put(LastUseRecord(id: id, use: use))
        return true
    }

    /// - Returns: The key's user name and last use (nil if never used), or nil if there is no such key.
    package func lastUse(ofAccessKey id: String) -> (userName: String, use: LastUse?)? {
        guard let user = users[id: id], user.accessKeys.contains(where: { $0.id == id }) else { return nil }
        return (user.name, lastUses[id: id]?.use)
    }

    mutating func removeLastUse(of id: String) {
        if let record = lastUses[id: id] { remove(record) }
    }
}
