package import Crypto
internal import Encodings
internal import ValueScanning

/// A database URL whose login can be replaced. It refuses whatever libpq, Python and JDBC drivers read differently.
///
/// It takes only the host, port, database, user, password and TLS mode. No other option reaches the function's
/// connection, so a URL can name no file of the runner.
package struct DatabaseURL: Sendable {
    package static let byteCountMax = 4_096
    private static let plainOptions: Set<String> = [
        "dbname", "database", "socket", "unixsocket", "localsocket", "host", "port", "sslmode", "ssl", "tls", "usessl",
        "requiressl",
    ]

    package private(set) var parts = LoginParts()
    private let value: SecretBytes
    private let scheme: URLScheme
    private var userRange: Range<Int>?
    private var passwordRange: Range<Int>?

    /// A byte order mark and white space may surround the URL.
    package init(_ value: SecretBytes) throws(LoginRefusal) {
        guard value.count <= Self.byteCountMax else {
            throw LoginRefusal(.form, "The value is longer than \(Self.byteCountMax) bytes.")
        }
        let url = value.trimmed
        if let refusal = ConnectionString.refusal(of: url) { throw refusal }
        guard let schemeText = URLScheme.text(of: url), let separator = value.firstIndex(of: "/", in: 0..<value.count)
        else { throw LoginRefusal(.form, "The value is no URL.") }
        self.value = value
        scheme = try URLScheme(schemeText)
        (parts.engine, parts.tls, parts.isForJava) = (scheme.engine, scheme.tls, scheme.isForJava)
        let start = separator + "//".count
        try parse(start..<start + url.count - schemeText.utf8.count - "://".count)
        parts.isEngineGuessed = scheme.isEngineGuessed
        if scheme.isEngineGuessed, parts.server?.port == LoginEngine.mysql.defaultPort { parts.engine = .mysql }
    }

    /// Returns the value with the new login of the URL that it follows. A pooler's suffix of its own user stays, and so
    /// does a user that is not of the same pair. A URL without a password gets none.
    package func following(user: String?, password: SecretBytes) -> SecretBytes {
        let suffixed = user.flatMap { user in
            parts.user.flatMap { LoginParts.poolerSuffix(of: $0, after: DatabaseLogin.otherUser(than: user)) }
                .map { user + $0 }
        }
        return writing(user: suffixed, password: password)
    }

    /// Returns the value with another password, and with another user unless that is nil.
    package func writing(user: String?, password: SecretBytes) -> SecretBytes {
        var edits = passwordRange.map { [(range: $0, text: encoded(password))] } ?? []
        if let user, let old = parts.user, user != old, let userRange {
            // Adding or removing a suffix keeps the rest as it is spelled.
            let spelled = value.slice(userRange).unwipedString
            let suffix = String(user.count > old.count ? user.dropFirst(old.count) : old.dropFirst(user.count))
            let text =
                if user == old + suffix {
                    SecretBytes(spelled, encoded(SecretBytes(utf8: suffix)), "")
                } else if old == user + suffix, spelled.hasSuffix(suffix), suffix.first == "_" {
                    SecretBytes(utf8: String(spelled.dropLast(suffix.count)))
                } else {
                    encoded(SecretBytes(utf8: user))
                }
            edits.append((userRange, text))
        }
        return value.replacing(edits)
    }

    // MARK: Parsing

    /// - Parameter range: What follows `://`.
    private mutating func parse(_ range: Range<Int>) throws(LoginRefusal) {
        guard value.withUnsafeBytes({ $0[range].allSatisfy { $0 > 0x20 && $0 != 0x7F } }) else {
            throw LoginRefusal(.form, "The URL has a space or a control character. Write a space as %20.")
        }
        let pathEnd = value.firstIndex(of: "?", in: range) ?? range.upperBound
        let authorityEnd = value.firstIndex(of: "/?#", in: range) ?? range.upperBound
        let options = min(pathEnd + 1, range.upperBound)..<range.upperBound
        // A JDBC driver cuts the options off first, and expects the login among them.
        let hostStart = try parseLogin(in: scheme.isJDBC ? range.lowerBound..<pathEnd : range, before: authorityEnd)
        if pathEnd - authorityEnd > 1 { parts.database = try decoded(authorityEnd + 1..<pathEnd).unwipedString }
        let host = value.slice(hostStart..<authorityEnd).unwipedString
        let socket = try parseOptions(options, hasHost: !host.isEmpty)
        guard passwordRange != nil || value.firstIndex(of: "@", in: options) == nil else { throw Self.unescapedLogin }
        try parts.setServer(host, socket: socket)
        parts.user = try userRange.map { range throws(LoginRefusal) in try decoded(range).unwipedString }
        parts.password = try passwordRange.map { range throws(LoginRefusal) in try decoded(range) }
        if parts.user == nil { parts.user = scheme.engine.defaultUser }
    }

    private static let unescapedLogin = LoginRefusal(
        .form,
        "The URL has a '/', '?', '#', '[' or ']' before its '@'. In a login, write them as %2F, %3F, %23, %5B and %5D.")

    /// Returns where the host begins.
    private mutating func parseLogin(in range: Range<Int>, before authorityEnd: Int) throws(LoginRefusal) -> Int {
        let at = value.firstIndex(of: "@", in: range)
        if let at {
            guard value.firstIndex(of: "@", in: at + 1..<range.upperBound) == nil else {
                throw LoginRefusal(.form, "The URL has a second '@'. Write all but the one before the host as %40.")
            }
            guard at < authorityEnd, value.firstIndex(of: "[]", in: range.lowerBound..<at) == nil else {
                throw Self.unescapedLogin
            }
        }
        guard value.firstIndex(of: "#", in: range) == nil else {
            throw LoginRefusal(.form, "The URL has a '#', at which only some clients stop reading. Write it as %23.")
        }
        guard let at else { return range.lowerBound }
        let colon = value.firstIndex(of: ":", in: range.lowerBound..<at)
        guard colon != nil || scheme.engine != .valkey else {
            throw LoginRefusal(
                .form,
                "The URL has no ':' before its '@', so clients disagree on whether it has a user or a password. "
                    + "Write it as redis://:PASSWORD@HOST.")
        }
        if (colon ?? at) > range.lowerBound { userRange = range.lowerBound..<(colon ?? at) }
        if let colon, colon + 1 < at { passwordRange = colon + 1..<at }
        return at + 1
    }

    /// Returns the options that name a socket.
    private mutating func parseOptions(_ range: Range<Int>, hasHost: Bool) throws(LoginRefusal) -> String {
        var socket = ""
        var hasTLSMode = false
        var start = range.lowerBound
        while start < range.upperBound {
            let end = value.firstIndex(of: "&", in: start..<range.upperBound) ?? range.upperBound
            defer { start = end + 1 }
            guard let equals = value.firstIndex(of: "=", in: start..<end) else { continue }
            let name = NamedValues.key(of: try decoded(start..<equals).unwipedString)
            let option = equals + 1..<end
            // Other options may hold anything, such as a key's password.
            let text = Self.plainOptions.contains(name) ? try decoded(option).unwipedString : ""
            switch name {
            case "user", "username": userRange = try loginOption(option, "user", isSet: userRange != nil)
            case "password": passwordRange = try loginOption(option, "password", isSet: passwordRange != nil)
            case "dbname", "database":
                _ = try loginOption(option, "database", isSet: parts.database != nil)
                parts.database = text
            case "service":
                throw LoginRefusal(.form, "The URL has the option 'service', which names a local file's entry.")
            case _
            where name.hasSuffix("socket") || ["host", "port"].contains(name) && (!hasHost || text.hasPrefix("/")):
                socket += "?\(name)=\(text.percentEncoded)"
            case "host", "hostaddr", "port": throw Self.givenTwice(name == "port" ? "port" : "host")
            case "sslmode":
                guard !hasTLSMode else { throw Self.givenTwice("TLS mode") }
                hasTLSMode = true
                // A mode must not undo a scheme or a flag that demands TLS.
                if let mode = TLSMode(sslMode: text), mode != .off || parts.tls == nil { parts.tls = mode }
            case "ssl", "tls", "usessl", "requiressl":
                let demandsTLS = ["true", "1"].contains(text.lowercased()) || TLSMode(sslMode: text) == .verify
                if demandsTLS, parts.tls != .verifyCA { parts.tls = .verify }
            default: break
            }
        }
        return socket
    }

    private func loginOption(_ range: Range<Int>, _ part: String, isSet: Bool) throws(LoginRefusal) -> Range<Int> {
        guard !isSet else { throw Self.givenTwice(part) }
        guard !range.isEmpty else { throw LoginRefusal(.form, "The URL has an empty option for its \(part).") }
        guard !scheme.hasEscapes || value.firstIndex(of: scheme.isJDBC ? "+" : "+=", in: range) == nil else {
            throw LoginRefusal(
                .form, "The URL's \(part) has a '+' or '=', which clients read differently. Write them as %2B and %3D.")
        }
        return range
    }

    private static func givenTwice(_ part: String) -> LoginRefusal {
        LoginRefusal(.form, "The URL gives its \(part) twice, or in an option that not all clients read.")
    }

    // MARK: Escapes

    private func decoded(_ range: Range<Int>) throws(LoginRefusal) -> SecretBytes {
        var isMalformed = false
        let text = value.slice(range).rewritten { input, output in
            var rest = input[...]
            while let byte = rest.popFirst() {
                guard byte == UInt8(ascii: "%"), scheme.hasEscapes else {
                    output.append(byte)
                    continue
                }
                guard let high = rest.popFirst().flatMap(PercentEncoding.value),
                    let low = rest.popFirst().flatMap(PercentEncoding.value)
                else { return isMalformed = true }
                output.append(high << 4 | low)
            }
        }
        guard !isMalformed else {
            throw LoginRefusal(.form, "The URL has a '%' that begins no escape. Write it as %25.")
        }
        guard
            text.withUnsafeBytes({
                !transcode($0.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true) { _ in }
            }), !text.contains(byte: 0)
        else {
            throw LoginRefusal(.form, "The URL has an escape that is no text in UTF-8. Write a '%' as %25.")
        }
        return text
    }

    private func encoded(_ text: SecretBytes) -> SecretBytes { scheme.hasEscapes ? text.percentEncoded : text }
}

extension SecretBytes {
    var percentEncoded: SecretBytes {
        rewritten(capacity: 3 * count) { input, output in
            var escape: [UInt8] = []
            for byte in input {
                escape.removeAll(keepingCapacity: true)
                PercentEncoding.append(byte, to: &escape)
                escape.withUnsafeBytes { output.append($0) }
            }
        }
    }

    fileprivate func firstIndex(of characters: StaticString, in range: Range<Int>) -> Int? {
        withUnsafeBytes { $0[range].firstIndex { $0.isAny(of: characters) } }
    }
}
