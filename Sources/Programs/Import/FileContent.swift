internal import CommandLine

/// What a file would store, and the reasons not to store it yet.
struct FileContent {
    let items: [ImportItem]
    private(set) var doubts: Doubts
    /// Whether the items are another store's secrets. Like those of Vault, each is imported or refused by itself.
    let isFromStore: Bool

    /// - Parameter doubts: Those about the file's lines. The doubts about the items' names are added.
    /// - Parameter fileGuard: Holds the options that chose the names.
    init(_ items: [ImportItem], doubts: Doubts, fileGuard: FileGuard) {
        self.items = items
        self.doubts = doubts
        isFromStore = fileGuard.format == .kubernetes
        if let prefix = fileGuard.prefix { self.doubts.addIfSlashIsMissing(in: prefix) }
        let needsFolder = fileGuard.prefix == nil && fileGuard.secret == nil
        for item in items where item.refusal == nil {
            if item.name.hasSuffix("/") {
                self.doubts.add(
                    "ends with a slash, so it would be one secret that looks like a folder; "
                        + "add a name, or give the folder with --prefix", at: item.name)
            } else if needsFolder, !item.name.contains("/") {
                self.doubts.add(
                    "would be in no folder; give one like --prefix dev/shop/, or --prefix '' for none", at: item.name)
            }
        }
    }

    /// Whether a line is refused that the user must correct first. A name without a value is ordinary, and stops no
    /// other line.
    var hasRefusedLines: Bool { !isFromStore && items.contains { $0.refusal != nil && !$0.hasNoValue } }
}

extension Doubts {
    /// Doubts a prefix that looks like a folder without its slash.
    mutating func addIfSlashIsMissing(in prefix: String) {
        guard let last = prefix.last, last.isLetter || last.isNumber else { return }
        add("gives names like \(prefix)NAME; for a folder, give --prefix \(prefix)/", at: "--prefix \(prefix)")
    }
}
