internal import Crypto
internal import ValueScanning

/// Finds the passwords inside URLs and connection strings, which a program may print by themselves.
enum EmbeddedPasswords {
    private static let parameterEndings = Vocabulary("password passwd pass pwd secret token key sig signature")
    /// A longer part of a path is a token unless it consists of words.
    private static let pathWordByteCountMax = 19

    static func find(in value: SecretBytes) -> [SecretBytes] {
        value.withUnsafeBytes { text in
            let logins = text.indices.filter { text[$0] == UInt8(ascii: ":") && text.has("://", at: $0) }
                .flatMap { loginParts(in: text, from: $0 + 3) }
            return (logins + pathTokens(in: text) + dataSourcePassword(in: text) + parameters(in: text)).map {
                SecretBytes(text[$0])
            }
        }
    }

    private static func loginParts(in text: UnsafeRawBufferPointer, from start: Int) -> [Range<Int>] {
        var end = start
        while !text.byte(at: end).isLineBreak, !text.has("://", at: end) { end += 1 }
        // A password may have an unescaped `/` or `@`, and so may the query. Both readings count.
        let authorityEnd = text.skip(from: start) { !$0.isAny(of: "/?# \r\n") }
        let atSigns = Set([authorityEnd, end].compactMap { text[start..<$0].lastIndex(of: UInt8(ascii: "@")) })
        return atSigns.flatMap { atSign -> [Range<Int>] in
            let userEnd = text[start..<atSign].firstIndex(of: UInt8(ascii: ":")) ?? atSign
            let user = text.part(start..<userEnd)
            let password = min(userEnd + 1, atSign)..<atSign
            // Some services take a token as the user name.
            let isToken = user.looksGenerated || password.isEmpty && !PlainSettings.hasOrdinaryWords(user)
            return isToken ? [start..<userEnd, password] : [password]
        }
    }

    /// Finds the tokens in a webhook's path, which HTTP libraries print without the host.
    private static func pathTokens(in text: UnsafeRawBufferPointer) -> [Range<Int>] {
        guard text.has("https://", at: 0) || text.has("http://", at: 0) else { return [] }
        let end = text.skip(from: 0) { !$0.isAny(of: "?# \r\n") }
        return text[..<end].split(separator: UInt8(ascii: "/")).dropFirst(2).map(\.indices).filter { range in
            let part = text.part(range)
            return part.looksGenerated || part.count > pathWordByteCountMax && !PlainSettings.hasOrdinaryWords(part)
        }
    }

    /// Finds the password in `user:password@tcp(host)/database`, the form of Go's MySQL driver.
    private static func dataSourcePassword(in text: UnsafeRawBufferPointer) -> [Range<Int>] {
        let networks: [StaticString] = ["@tcp(", "@unix(", "@(", "@/"]
        guard let atSign = text.lastIndex(of: UInt8(ascii: "@")),
            networks.contains(where: { text.has($0, at: atSign) }),
            let colon = text[..<atSign].firstIndex(of: UInt8(ascii: ":"))
        else { return [] }
        return [colon + 1..<atSign]
    }

    /// Finds the values in `?password=...&` and `;Pwd=...;`.
    private static func parameters(in text: UnsafeRawBufferPointer) -> [Range<Int>] {
        var values: [Range<Int>] = []
        var start = 0
        while let equalsSign = text[start...].firstIndex(of: UInt8(ascii: "=")) {
            let name = text.part(start..<equalsSign)
            start = equalsSign + 1
            guard parameterEndings.hasSuffix(of: name) else { continue }
            let terminators: StaticString =
                switch name.last(where: { $0.isAny(of: "?&;\n") }).map(Unicode.Scalar.init) {
                case "?", "&": "&\r\n"
                case ";": ";\r\n"
                default: "; \r\n"
                }
            let end = text.skip(from: start) { !$0.isAny(of: terminators) }
            values.append(start..<end)
            start = end
        }
        return values
    }
}
