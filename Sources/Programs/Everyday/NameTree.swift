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
        var rest = names
        while let first = rest.first {
            let folder = first.firstIndex(of: "/").map { first[...$0] }
            let group = folder.map { folder in rest.prefix { $0.hasPrefix(folder) } } ?? rest.prefix(1)
            rest = rest.dropFirst(group.count)
            // A name that ends with a slash is "." in its folder.
            text +=
                (indent.map { $0 + (rest.isEmpty ? "└── " : "├── ") } ?? "") + (folder ?? (first.isEmpty ? "." : first))
                + "\n"
            guard let folder else { continue }
            let deeper = indent.map { $0 + (rest.isEmpty ? "    " : "│   ") } ?? ""
            draw(group.map { $0.dropFirst(folder.count) }[...], indent: deeper, into: &text)
        }
    }
}
