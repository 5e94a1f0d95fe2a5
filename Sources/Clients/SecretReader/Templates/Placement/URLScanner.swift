/// Finds the placeholders inside a URL, and the characters that would change how the URL is read there.
///
/// A value may be more than one part, such as `db:5432`, `user:password` or `a/b`, where the template leaves room for it.
enum URLScanner {
    static func scan(_ outline: Placement.Outline) -> [Int: Placement] {
        var placements: [Int: Placement] = [:]
        var rest = outline
        while let separator = rest.firstRange(of: "://".utf8) {
            let url = url(startingWith: rest[separator.upperBound...])
            rest = rest[url.endIndex...]
            let parts = Parts(url)
            for index in url.markers {
                placements[index] = .unescaped(
                    in: "the URL", advice: "add |url as its first filter",
                    forbidden: (parts.delimiters(at: index) + " ").map(String.init) + Placement.controlCharacters)
            }
        }
        return placements
    }

    /// Reads on where a shell's quotes are closed around a placeholder, as in `"https://"VALUE"@host"`.
    private static func url(startingWith text: Placement.Outline) -> Placement.Outline {
        var rest = text
        while let byte = rest.first {
            if byte.isOne(of: "\"'"), rest.dropFirst().starts(with: [Placement.marker]) {
                rest = rest.dropFirst(rest.dropFirst(2).first == byte ? 3 : 2)
            } else if byte.isWhitespace || byte.isOne(of: "\"'`<>;|\\") {
                break
            } else {
                rest.removeFirst()
            }
        }
        return text[..<rest.startIndex]
    }

    /// The text after `://`, with the index at which each of its parts ends.
    private struct Parts {
        let url: Placement.Outline
        let userEnd: Int?
        let loginEnd: Int?
        let hostEnd: Int
        let pathEnd: Int
        let queryEnd: Int

        init(_ url: Placement.Outline) {
            self.url = url
            let authority = url.prefix { !$0.isOne(of: "/?#") }
            loginEnd = authority.lastIndex { $0 == "@" }
            userEnd = authority[..<(loginEnd ?? url.startIndex)].firstIndex { $0 == ":" }
            hostEnd = authority.endIndex
            pathEnd = url.prefix { !$0.isOne(of: "?#") }.endIndex
            queryEnd = url.prefix { $0 != "#" }.endIndex
        }

        func delimiters(at index: Int) -> String {
            if let loginEnd, index < loginEnd { return "/?#@%[]\\" + (index < userEnd ?? index ? ":" : "") }
            if index < hostEnd {
                let isLast = index == url.endIndex - 1
                return isLast ? "" : "?#" + (loginEnd == nil ? "" : "@")
            }
            if index < pathEnd { return "?#%" }
            guard index < queryEnd else { return "%" }
            let isWholeParameters =
                url[index - 1].isOne(of: "?&") && url[(index + 1)...].first?.isOne(of: "&#") != false
            return isWholeParameters ? "#" : "&#%+"
        }
    }
}
