internal import ValueScanning

/// Finds the parts of a text that are known to be harmless: the names of settings, hosts, user names and the like.
/// Whatever it does not recognize is confidential. It reads each byte a bounded number of times.
struct HarmlessText {
    /// Shorter texts, such as `1` or `on`, are settings that two versions share without revealing anything.
    static let confidentialByteCountMin = 4
    /// Words that introduce a credential, or begin a name of several words.
    private static let keywords = Vocabulary(
        "bearer basic token export user data initial connect connection max min pool")
    private static let constants = Vocabulary("true false null")
    private static let userID = Vocabulary("id")

    /// One flag for each byte.
    private(set) var isHarmless: [Bool]
    /// The Base64 between PEM's delimiters.
    private(set) var pemBodies: [Range<Int>] = []

    private let bytes: UnsafeRawBufferPointer
    private let isXML: Bool
    private let mentionsPassword: Bool
    /// Each covers a word and the `=` or `:` after it, and may also be the beginning of a password.
    private var possibleNames: [Range<Int>] = []

    /// - Parameter isHarmlessSetting: Whether the text is the value of a member with a harmless name.
    init(in bytes: UnsafeRawBufferPointer, isHarmlessSetting: Bool) {
        self.bytes = bytes
        isHarmless = Array(repeating: false, count: bytes.count)
        isXML = bytes.has("</") || bytes.has("/>")
        mentionsPassword = SettingNames.mentionsPassword(bytes)
        if isHarmlessSetting, endOfPlainValue(from: 0) == bytes.count { mark(0..<bytes.count) }
        var index = 0
        while index < bytes.count { index = isHarmless[index] ? index + 1 : scan(from: index) }
        for name in possibleNames.reversed() where hasValue(after: name) { mark(name) }
    }

    private mutating func mark(_ range: Range<Int>) { for index in range { isHarmless[index] = true } }

    private func endOfWord(from start: Int) -> Int { bytes.skip(from: start) { $0.isWordCharacter } }

    /// - Returns: The index at which to continue.
    private mutating func scan(from start: Int) -> Int {
        if bytes.has("-----BEGIN ", at: start) || bytes.has("-----END ", at: start) { return scanPEM(from: start) }
        if bytes.has("@tcp(", at: start) { markLocation(from: start + 5, markingFrom: start, hasCredential: true) }
        if bytes.byte(at: start - 1).isAny(of: "\r\n\"'`") { markCommentOrSection(from: start) }
        let word = start..<endOfWord(from: start)
        guard !word.isEmpty else { return start + 1 }
        if bytes.part(word).looksGenerated {
            markPrefix(ofToken: word)
        } else if bytes.has("://", at: word.upperBound) {
            markURL(scheme: word)
        } else if isXML, bytes.has("<", at: start - 1) || bytes.has("</", at: start - 2) {
            mark(word)
            if bytes.has("<", at: start - 1), bytes.has(">", at: word.upperBound),
                SettingNames.isHarmless(bytes.part(word), isBesidePassword: mentionsPassword),
                let end = endOfPlainValue(from: word.upperBound + 1)
            {
                mark(start..<end)
            }
        } else if bytes.byte(at: start - 1).isAny(of: " \t\r\n\"'`;&,?{=>") {
            scanSetting(named: word)
        }
        return word.upperBound
    }

    // MARK: Settings

    private mutating func scanSetting(named word: Range<Int>) {
        let name = bytes.part(word)
        let separator = bytes.skip(from: word.upperBound) { $0.isAny(of: "\"'` ") }
        guard bytes.byte(at: separator).isAny(of: "=:") else {
            let next = bytes.byte(at: word.upperBound)
            if next.isAny(of: " ") && Self.keywords.contains(name) || next.endsValue && Self.constants.contains(name) {
                mark(word)
            }
            return
        }
        let valueStart = bytes.skip(from: separator + 1) { $0.isAny(of: "\"'` ") }
        // In `user:text`, the text is a password.
        let isLogin = bytes.has(":", at: word.upperBound) && !bytes.has(" ", at: separator + 1)
        let isUserID = Self.userID.contains(name) && bytes.has("ser ", at: word.lowerBound - 4)
        if !isLogin, SettingNames.isPublic(name) {
            let isURL = bytes.has("https://", at: valueStart)
            let end = bytes.skip(from: valueStart + (isURL ? 8 : 0)) { $0.isWordCharacter || $0.isAny(of: "@/") }
            let hasLogin = isURL && bytes.part(valueStart..<end).has("@")
            mark(word.lowerBound..<(hasLogin ? valueStart : end))
        } else if !isLogin, isUserID || SettingNames.isHarmless(name, isBesidePassword: mentionsPassword),
            let end = endOfPlainValue(from: valueStart)
        {
            mark(word.lowerBound..<end)
        } else {
            possibleNames.append(word.lowerBound..<separator + 1)
        }
    }

    /// Accepts a word or a host name, with an optional port.
    private func endOfPlainValue(from start: Int) -> Int? {
        let wordEnd = endOfWord(from: bytes.has("tcp:", at: start) ? start + 4 : start)
        let (word, end) = (bytes.part(start..<wordEnd), endOfPort(from: wordEnd))
        let isHostName = word.has(".") && !word.contains { $0.isUppercase }
        return bytes.byte(at: end).endsValue && (isHostName || !word.looksGenerated) ? end : nil
    }

    /// Whether a value follows that is either harmless, or long enough to be compared without the name.
    private func hasValue(after name: Range<Int>) -> Bool {
        var (index, count) = (name.upperBound, 0)
        while count < Self.confidentialByteCountMin, !bytes.byte(at: index).isLineBreak, !isHarmless[index] {
            if !bytes[index].isSeparator { count += 1 }
            index += 1
        }
        guard count == 0 else { return count == Self.confidentialByteCountMin }
        guard index < bytes.count else { return false }
        if bytes.has(":", at: name.upperBound - 1) { return true }
        // The `=` may be the padding of Base64, unless a harmless value or a nested document follows.
        let gap = bytes.part(name.upperBound..<index)
        return gap.allSatisfy { $0.isAny(of: "\"'` <{[") } && (isHarmless[index] || gap.has("{"))
    }

    /// - Parameter start: The start of a line, or of a quoted text of several lines.
    private mutating func markCommentOrSection(from start: Int) {
        guard bytes[start].isAny(of: "#[") else { return }
        var end = start
        while !bytes.byte(at: end).isLineBreak {
            // A closing quote shows that this is a value. An apostrophe has a letter after it.
            if bytes[end] == bytes.byte(at: start - 1), !bytes.byte(at: end + 1).isLowercase { return }
            end += 1
        }
        let range = start..<end
        let line = bytes.part(range)
        guard line.count < bytes.count, !line.looksGenerated else { return }
        let isComment = (line.has("# ", at: 0) || line.has("##", at: 0)) && !line.contains { $0.isAny(of: "=:") }
        let isSection = line.has("]", at: line.count - 1) && endOfWord(from: start + 1) == range.upperBound - 1
        if isComment || isSection { mark(range) }
    }

    // MARK: URLs

    private mutating func markURL(scheme: Range<Int>) {
        let start = scheme.upperBound + 3
        // Includes the first word of `jdbc:mysql` and `mongodb+srv`.
        var schemeStart = scheme.lowerBound - (bytes.has("jdbc:", at: scheme.lowerBound - 5) ? 5 : 0)
        if bytes.has("+", at: schemeStart - 1) {
            repeat { schemeStart -= 1 } while bytes.byte(at: schemeStart - 1).isLowercase
        }
        mark(schemeStart..<start)
        let firstWord = start..<endOfWord(from: start)
        let portEnd = endOfPort(from: firstWord.upperBound)
        var atSign: Int?
        var index = start
        // A password may have any character, so the last `@` ends it.
        while !bytes.byte(at: index).isLineBreak, !bytes.has("://", at: index) {
            if bytes.has("@", at: index) { atSign = index }
            index += 1
        }
        guard let atSign else { return markLocation(from: start, markingFrom: start, hasCredential: false) }
        // The `@` may also be part of a password in a later setting, like `?password=P@ssword`.
        let hasLogin = !bytes.byte(at: portEnd).isAny(of: "/?; ")
        if hasLogin, bytes.has(":", at: firstWord.upperBound),
            atSign - firstWord.upperBound > Self.confidentialByteCountMin,
            !bytes.part(firstWord).looksGenerated
        {
            mark(firstWord)
        }
        if bytes.byte(at: endOfWord(from: atSign + 1)).isAny(of: ":/")
            || hasLogin && !bytes.part(start..<atSign).has("=")
        {
            markLocation(from: atSign + 1, markingFrom: atSign, hasCredential: true)
        } else if !hasLogin {
            markLocation(from: start, markingFrom: start, hasCredential: false)
        }
    }

    /// Marks the hosts and ports. The path is harmless only if the login or the query has a credential, since a
    /// webhook's path is its credential.
    private mutating func markLocation(from start: Int, markingFrom markStart: Int, hasCredential: Bool) {
        var end = endOfPort(from: endOfWord(from: start))
        while bytes.has(",", at: end), case let hostEnd = endOfWord(from: end + 1), endOfPort(from: hostEnd) > hostEnd {
            end = endOfPort(from: hostEnd)
        }
        if bytes.has(")", at: end) { end += 1 }
        mark(markStart..<end)
        let pathEnd = bytes.skip(from: end) { $0.isWordCharacter || $0.isAny(of: "/") }
        if !hasCredential {
            let query = bytes.part(pathEnd..<bytes.skip(from: pathEnd) { !$0.isAny(of: ": \t\r\n") })
            guard query.has("?", at: 0), SettingNames.isCredential(query) else { return }
        }
        while bytes.has("/", at: end) {
            let segment = end..<endOfWord(from: end + 1)
            if !bytes.part(segment).looksGenerated { mark(segment) }
            end = segment.upperBound
        }
    }

    /// Returns `start` if no port follows.
    private func endOfPort(from start: Int) -> Int {
        guard bytes.byte(at: start).isAny(of: ":,") else { return start }
        let end = bytes.skip(from: start + 1) { $0.isDigit }
        return (2...6).contains(end - start) && !bytes.byte(at: end).isWordCharacter ? end : start
    }

    // MARK: Keys and tokens

    /// Marks what the tokens of an issuer share: a prefix like `sk_live_`, or all but the signature of a JWT.
    private mutating func markPrefix(ofToken word: Range<Int>) {
        let (prefixWordLengthMax, remainderMin) = (6, 20)
        var start = word.lowerBound
        while true {
            var end = bytes.skip(from: start) { $0.isLowercase }
            if bytes.has("eyJ", at: start) {
                end = bytes.skip(from: start) { $0.isWordCharacter && !$0.isAny(of: ".") }
            } else if !(1...prefixWordLengthMax).contains(end - start) || !bytes.byte(at: end).isAny(of: "_-") {
                return
            }
            guard word.upperBound - end > remainderMin else { return }
            mark(start..<end + 1)
            start = end + 1
        }
    }

    private mutating func scanPEM(from start: Int) -> Int {
        let labelEnd = bytes.skip(from: start + 5) { $0.isUppercase || $0.isDigit || $0.isAny(of: " ") }
        guard bytes.has("-----", at: labelEnd) else { return labelEnd }
        let bodyStart = labelEnd + 5
        mark(start..<bodyStart)
        let bodyEnd = bytes.skip(from: bodyStart) {
            $0.isAny(of: "= \t\r\n") || $0.base64Value != nil && !$0.isAny(of: "-")
        }
        guard bytes.has("-----END ", at: bodyEnd) else { return bodyStart }
        pemBodies.append(bodyStart..<bodyEnd)
        return bodyEnd
    }
}

extension UInt8 {
    /// Whether this is whitespace, or punctuation that formats put around values.
    var isSeparator: Bool { isAny(of: " \t\r\n\"'`,;&:=@/<>{}[]()?") }

    fileprivate var isWordCharacter: Bool { isLowercase || isUppercase || isDigit || isAny(of: "_-.") }
    fileprivate var endsValue: Bool { isAny(of: " \t\r\n\"'`,;&<}") }
}
