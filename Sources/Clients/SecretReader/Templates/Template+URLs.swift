internal import CommandLine

/// Finds passwords that a template puts into a URL without escaping them.
extension Template {
    /// Kept apart from ``warnings``, since the template is right as long as its passwords need no escaping. A line
    /// that has one of those gets no second warning.
    package var urlWarnings: [String] {
        linesWithUnescapedUserInfo.filter { !linesWithWarnings.contains($0) }.map {
            "line \($0) of '\(path)': \(Self.userInfoWarning(about: "the URL"))"
        }
    }

    static func userInfoWarning(about url: String) -> String {
        "a password with @, / or % would break \(url); end each placeholder before the @ with |url"
    }

    /// The lines on which a placeholder without the `url` filter stands between a URL's `://` and its `@`.
    var linesWithUnescapedUserInfo: [Int] {
        var outline: [UInt8] = []
        var linesByOffset: [Int: Int] = [:]
        for part in parts {
            switch part {
            case .text(let text): outline += text
            case .placeholder(let placeholder) where !placeholder.filters.contains(.url):
                linesByOffset[outline.count] = placeholder.line
                outline.append(Placement.marker)
            case .placeholder: break
            }
        }
        let lines = outline.ranges(of: Array("://".utf8)).compactMap { separator -> Int? in
            let authority = outline[separator.upperBound...].prefix { !$0.isOne(of: "/?# \t\r\n\"<") }
            let rest = authority.drop { $0 != Placement.marker }
            return rest.contains(UInt8(ascii: "@")) ? linesByOffset[rest.startIndex] : nil
        }
        return Set(lines).sorted()
    }
}
