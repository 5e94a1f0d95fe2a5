/// Finds the placeholders in the lines of Java's properties. One that is a whole line may hold entries.
enum PropertiesScanner {
    static func scanUnfiltered(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        for line in outline.split(whereSeparator: { $0.isOne(of: "\r\n") }) {
            let text = line.drop(while: \.isBlank)
            guard text.dropFirst().contains(where: { !$0.isBlank }) else { continue }
            let separator = text.firstIndex { $0.isBlank || $0.isOne(of: "=:") } ?? text.endIndex
            let valueStart = text[separator...].firstIndex { !$0.isBlank && !$0.isOne(of: "=:") }
            for index in text.markers {
                let leadingBlanks = index == valueStart ? [" ", "\t"].map { Placement.start + $0 } : []
                placements[index] = .unescaped(
                    in: "the property", advice: "add |properties", forbidden: ["\\", "\n", "\r"] + leadingBlanks,
                    tolerates: index == text.endIndex - 1 ? .finalLineEnd : [])
            }
        }
        return placements
    }
}
