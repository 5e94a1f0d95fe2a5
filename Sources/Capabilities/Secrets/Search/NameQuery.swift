package import State

/// The parameters of a search by name.
package struct NameQuery: Sendable {
    /// How names that have a slash after the prefix are listed.
    package enum FolderGrouping: Sendable {
        /// Each name is listed individually.
        case none
        /// The folder is listed instead of the names in it.
        case folders
        /// Like `folders`, with the number of secrets in each folder.
        case countedFolders
    }

    let account: AccountID
    let prefix: [UInt8]
    private let substring: NameSubstring
    /// If set, no other names match.
    let names: Set<[UInt8]>?
    /// Whether secrets that are scheduled for deletion match.
    package var includesScheduled = false
    package var folderGrouping = FolderGrouping.none
    /// The maximum number of secrets and folders, combined, on a page.
    package var limit = StateLimits.secretsPerPageMax
    /// Limits on counting, which decrypts each record. A folder is counted up to `first` secrets, or only up to `later`
    /// once the page has counted `laterFrom` secrets.
    var folderCountLimits = (first: 1_000, laterFrom: 5_000, later: 100)

    /// - Parameter prefix: A case-sensitive name prefix.
    /// - Parameter text: A case-insensitive substring of the name.
    /// - Parameter names: Exact, case-sensitive names.
    package init(account: AccountID, prefix: String, text: String, names: [String]? = nil) {
        self.names = names.map { Set($0.map { Array($0.utf8) }) }
        self.account = account
        self.prefix = Array(prefix.utf8)
        substring = NameSubstring(text)
    }

    func matches(_ name: UnsafeRawBufferPointer) -> Bool {
        name.starts(with: prefix) && names?.contains(Array(name)) != false && substring.occurs(in: name)
    }

    /// Whether the secret with this key in the name index could match, and so is worth decrypting. The key of a long
    /// name holds only the name's start.
    func mayMatch(key: UnsafeRawBufferPointer) -> Bool {
        StateKeys.isHashed(name: key)
            ? key.starts(with: prefix.prefix(StateKeys.hashedNamePrefixByteCount)) : matches(key)
    }

    /// Returns the folder, with its trailing slash, that is listed in place of the secret with this key; nil if the
    /// secret itself is listed.
    ///
    /// A folder counts only if it fits in the unhashed part of every key, because only then are the keys of its secrets
    /// contiguous.
    func folder(ofKey key: UnsafeRawBufferPointer) -> [UInt8]? {
        guard folderGrouping != .none else { return nil }
        let remainder = key.prefix(StateKeys.hashedNamePrefixByteCount).dropFirst(prefix.count)
        return remainder.firstIndex(of: UInt8(ascii: "/")).map { Array(key[...$0]) }
    }
}
