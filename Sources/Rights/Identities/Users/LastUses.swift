/// When and where something was last used.
package struct LastUse: Codable, Hashable, Sendable {
    /// In seconds since 1970.
    package let at: Int64
    package let region: String
    /// As policies name it: `secretsmanager`.
    package let service: String

    package init(at: Int64, region: String, service: String) {
        self.at = at
        self.region = region
        self.service = service
    }
}

extension AccountIdentities {
    /// Seconds before another use is worth a row: those who clean up ask for days.
    package static let usePeriod: Int64 = 3_600

    /// Notes that an access key or a role was used.
    ///
    /// - Parameter id: The key's, or the role's unique id. One that is gone leaves no note.
    /// - Returns: Whether there is a change to write down.
    package mutating func noteUse(of id: String, _ use: LastUse) -> Bool {
        guard lastUse(ofAccessKey: id) != nil || roles[id: id] != nil else { return false }
        if let last = lastUses[id: id]?.use, use.at - last.at < Self.usePeriod { return false }
        put(LastUseRecord(id: id, use: use))
        return true
    }

    /// - Returns: The name of the key's user, and nil for the use of a new key; nil if there is no such key.
    package func lastUse(ofAccessKey id: String) -> (userName: String, use: LastUse?)? {
        guard let user = users[id: id], user.accessKeys.contains(where: { $0.id == id }) else { return nil }
        return (user.name, lastUses[id: id]?.use)
    }

    mutating func forgetUse(of id: String) {
        if let note = lastUses[id: id] { remove(note) }
    }
}
