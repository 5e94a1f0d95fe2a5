extension BinaryInteger {
    /// The number and its noun: "1 secret", "2 secrets".
    package func counted(_ noun: String, plural: String? = nil) -> String {
        "\(self) \(self == 1 ? noun : plural ?? noun + "s")"
    }
}

extension Collection<String> {
    /// Joins the first names for a message, and counts the rest: "a, b and 3 more".
    ///
    /// - Parameter total: How many there are, if this collection has only the first ones.
    package func listed(atMost limit: Int = .max, of total: Int? = nil) -> String {
        let shown = prefix(limit)
        let restCount = (total ?? count) - shown.count
        return shown.joined(separator: ", ") + (restCount > 0 ? " and \(restCount) more" : "")
    }
}
