/// The parameters of a search by name.
package struct NameQuery: Sendable {
    /// How names that have a slash after the prefix are listed.
    package enum FolderGrouping: Sendable {
        /// Each name is listed individually.
        case none
        /// The folder is listed instead of the names in it.
        case folders
        /// Like `folders`, with the number of resources in each folder.
        case countedFolders
    }

    package let account: AccountID
    package let prefix: [UInt8]
    /// In lower case.
    private let text: [UInt8]
    /// If set, no other names match.
    package let names: Set<[UInt8]>?
    package var folderGrouping = FolderGrouping.none
    /// The maximum number of records and folders, combined, on a page.
    package var limit = Int.max
    /// A folder is counted up to `first` resources, or only up to `later` once the page has counted `laterFrom`.
    package var folderCountLimits = (first: Int.max, laterFrom: Int.max, later: Int.max)

    /// - Parameter prefix: A case-sensitive name prefix.
    /// - Parameter text: A substring of the name. Matching ignores ASCII case.
    /// - Parameter names: Exact, case-sensitive names.
    package init(account: AccountID, prefix: String, text: String, names: [String]? = nil) {
        self.names = names.map { Set($0.map { Array($0.utf8) }) }
        self.account = account
        self.prefix = Array(prefix.utf8)
        self.text = text.utf8.map(Self.lowerCased)
    }

    package func matches(_ name: UnsafeRawBufferPointer) -> Bool {
        name.starts(with: prefix) && names?.contains(Array(name)) != false && textOccurs(in: name)
    }

    /// Returns the folder, with its trailing slash, that is listed in place of this name; nil if the name is listed.
    package func folder(of name: Slice<UnsafeRawBufferPointer>) -> [UInt8]? {
        guard folderGrouping != .none else { return nil }
        return name.dropFirst(prefix.count).firstIndex(of: UInt8(ascii: "/")).map { Array(name[...$0]) }
    }

    private func textOccurs(in name: UnsafeRawBufferPointer) -> Bool {
        guard name.count >= text.count else { return false }
        guard let first = text.first else { return true }
        for start in 0...name.count - text.count where Self.lowerCased(name[start]) == first {
            if text.indices.allSatisfy({ Self.lowerCased(name[start + $0]) == text[$0] }) { return true }
        }
        return false
    }

    private static func lowerCased(_ byte: UInt8) -> UInt8 { byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte }
}
