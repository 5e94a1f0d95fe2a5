/// Something that a file can declare.
package protocol DeclaredItem: Codable, Equatable, Sendable {
    /// Identifies the item. Bytes, since `==` on strings equates different spellings of a team's name.
    var key: [UInt8] { get }
    /// Names the item in plans and errors.
    var label: String { get }
    /// The settings that can change while ``key`` stays the same. They hold no secret.
    var terms: [Field] { get }
}

/// An item of the cluster, and the names of the files that have applied it.
package struct Managed<Item: DeclaredItem>: Codable, Equatable, Sendable {
    package var item: Item
    package var managedBy: [String]

    package init(item: Item, managedBy: [String] = []) {
        self.item = item
        self.managedBy = managedBy
    }
}

/// One write. `old` is nil for a new item, and `new` is nil for a removal.
package struct Change<Item: DeclaredItem>: Codable, Equatable, Sendable {
    package var old: Managed<Item>?
    package var new: Managed<Item>?

    package init(old: Managed<Item>? = nil, new: Managed<Item>? = nil) {
        self.old = old
        self.new = new
    }

    package var item: Item? { (new ?? old)?.item }
    package var changesOnlyOwners: Bool { old?.item == new?.item }
    package var replacesItem: Bool { old != nil && new != nil && !changesOnlyOwners }

}
