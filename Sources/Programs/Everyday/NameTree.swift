/// Draws names as a tree, like tree(1), with slashes separating folders. A secret and a folder may have the same name.
enum NameTree {
    /// - Parameter names: Sorted bytewise, so that the names in a folder are adjacent.
    static func text(_ names: [String]) -> String {
        var text = ""
        draw(names.map { $0[...] }[...], indent: nil, into: &text)
        return text
    }

    /// - Parameter indent: Nil at the top level, which has no connecting lines.
    private static func draw(_ names: ArraySlice<Substring>, indent: String?, into text: inout String) {
        var remainingNames = names
        while let first = remainingNames.first {
            let folder = first.firstIndex(of: "/").map { first[...$0] }
            let group =
                folder.map { folder in remainingNames.prefix { $0.hasPrefix(folder) } } ?? remainingNames.prefix(1)
            remainingNames = remainingNames.dropFirst(group.count)
            // A name that ends with a slash is "." in its folder.
            text +=
                (indent.map { $0 + (remainingNames.isEmpty ? "└── " : "├── ") } ?? "")
                + (folder ?? (first.isEmpty ? "." : first))
                + "\n"
            guard let folder else { continue }
            let childIndent = indent.map { $0 + (remainingNames.isEmpty ? "    " : "│   ") } ?? ""
            draw(group.map { $0.dropFirst(folder.count) }[...], indent: childIndent, into: &text)
        }
    }
}
