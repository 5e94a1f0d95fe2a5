internal import Crypto
internal import Encodings
internal import ValueScanning

/// Hashes of the text in one version, which show what survives of it in another, whatever the format of each.
///
/// A *part* is confidential text between harmless text or line breaks. A *run* is any eight consecutive bytes. The
/// hashes are keyed for each process, and a collision can only add a value to a list.
struct ValueFingerprints {
    private static let pemLineLength = 64

    private var parts: Set<Int> = []
    /// What follows a setting's or a user's name, up to each place where a short password may end.
    private var settingValues: Set<Int> = []
    /// The parts, and their pieces between separators.
    private var words: Set<Int> = []
    private var confidentialRuns: Set<Int> = []
    private var harmlessRuns: Set<Int> = []
    private var allRuns: Set<Int> = []

    init(_ fields: [ValueField]) {
        let names = fields.filter(\.isName).map(\.text)
        let namesCredential = names.contains { $0.withUnsafeBytes(SettingNames.isCredential) }
        let namesPassword = names.contains { $0.withUnsafeBytes(SettingNames.mentionsPassword) }
        // Some services take a token as the user name, with any password.
        let hasPlaceholderPassword = fields.contains { field in
            field.path == "password" && !field.isName
                && field.text.withUnsafeBytes {
                    $0.count < HarmlessText.confidentialByteCountMin || $0.has("x-oauth", at: 0)
                }
        }
        for field in fields {
            let path = Array(field.path.utf8)
            let isHarmless = field.text.withUnsafeBytes { bytes in
                Self.insertRuns(of: bytes, into: &allRuns)
                if field.isName { return !bytes.looksGenerated }
                if hasPlaceholderPassword, field.path == "username", bytes.looksGenerated { return false }
                return path.withUnsafeBytes(SettingNames.isPublic) && !Self.hasLoginOrSetting(bytes)
                    || field.isConnectionDetail && !Self.mayHoldLogin(bytes)
            }
            if isHarmless {
                field.text.withUnsafeBytes { Self.insertRuns(of: $0, into: &harmlessRuns) }
            } else {
                // If no name marks the credential, any member may hold it.
                let isHarmlessSetting =
                    namesCredential
                    && path.withUnsafeBytes { SettingNames.isHarmless($0, isBesidePassword: namesPassword) }
                add(field.text, isHarmlessSetting: isHarmlessSetting)
            }
        }
        // A password such as `postgres1` does not survive in the name of its engine.
        confidentialRuns.subtract(harmlessRuns)
    }

    /// Whether every part is also in `other`.
    func isContained(in other: Self) -> Bool { !parts.isEmpty && parts.isSubset(of: other.words) }

    /// Whether a part or a confidential run is also in `other`, even where it looks harmless there.
    func isPartlyContained(in other: Self) -> Bool {
        !parts.isDisjoint(with: other.words) || !settingValues.isDisjoint(with: other.words)
            || !confidentialRuns.isDisjoint(with: other.allRuns)
    }

    /// Whether nothing here looks confidential, so that the credential may be any run, and one is also in `other`.
    func mayHideCredential(sharedWith other: Self) -> Bool { parts.isEmpty && !allRuns.isDisjoint(with: other.allRuns) }

    private static func mayHoldLogin(_ text: UnsafeRawBufferPointer) -> Bool {
        !text.has("arn:", at: 0) && (text.has("://") || hasLoginOrSetting(text))
    }

    private static func hasLoginOrSetting(_ text: UnsafeRawBufferPointer) -> Bool {
        text.has("=") || text.has(":") && text.has("@")
    }

    private mutating func add(_ original: SecretBytes, isHarmlessSetting: Bool) {
        let text = original.normalized.trimmed
        text.embeddedBase64Decoded.textStretches.withUnsafeBytes { Self.insertRuns(of: $0, into: &allRuns) }
        text.withUnsafeBytes { bytes in
            if text !== original { Self.insertRuns(of: bytes, into: &allRuns) }
            let scan = HarmlessText(in: bytes, isHarmlessSetting: isHarmlessSetting)
            var pemBodies = scan.pemBodies.filter { !$0.isEmpty }[...]
            var start = 0
            while start < bytes.count {
                if let body = pemBodies.first, body.lowerBound <= start {
                    addPEMBody(SecretBytes(bytes[pemBodies.removeFirst()]))
                    start = max(start, body.upperBound)
                    continue
                }
                var end = start + 1
                while !bytes.byte(at: end).isLineBreak, scan.isHarmless[end] == scan.isHarmless[start] { end += 1 }
                if scan.isHarmless[start] {
                    Self.insertRuns(of: bytes.part(start..<end), into: &harmlessRuns)
                } else {
                    addPart(bytes.part(start..<end), isWholeField: end - start == bytes.count)
                    if bytes.byte(at: start - 1).isAny(of: "=:") { addSettingValue(atStartOf: bytes.part(start..<end)) }
                }
                start = end
            }
        }
    }

    private mutating func addPart(_ text: UnsafeRawBufferPointer, isWholeField: Bool) {
        let start = text.skip(from: 0) { $0.isSeparator }
        var part = text.part(start..<(text.lastIndex { !$0.isSeparator }.map { $0 + 1 } ?? start))
        if part.count < HarmlessText.confidentialByteCountMin, isWholeField { part = text }
        guard part.count >= HarmlessText.confidentialByteCountMin else { return }
        insertPart(part[...])
        for word in part.split(whereSeparator: { $0.isSeparator }) { words.insert(Self.hash(word)) }
        Self.insertRuns(of: part, into: &confidentialRuns)
    }

    private mutating func addSettingValue(atStartOf text: UnsafeRawBufferPointer) {
        let start = text.skip(from: 0) { $0.isSeparator }
        for terminators: StaticString in [";& \"'`", "@,"] {
            let end = text.skip(from: start) { !$0.isAny(of: terminators) }
            guard end - start >= HarmlessText.confidentialByteCountMin else { continue }
            let hash = Self.hash(text[start..<end])
            settingValues.insert(hash)
            words.insert(hash)
        }
    }

    /// Adds whole lines and no runs, since all keys of one type share the runs that describe the type.
    private mutating func addPEMBody(_ body: SecretBytes) {
        let digits = body.rewritten { input, output in
            for byte in input where !byte.isSpaceOrLineBreak { output.append(byte) }
        }
        digits.withUnsafeBytes { bytes in
            // The first line of an OpenSSH key has only the description.
            let first = bytes.has("b3BlbnNzaC1rZXkt", at: 0) ? Self.pemLineLength : 0
            for start in stride(from: first, to: bytes.count, by: Self.pemLineLength) {
                let line = bytes[start...].prefix(Self.pemLineLength)
                // A short last line may have only an exponent, a comment or padding.
                if start == 0 || line.count == Self.pemLineLength { insertPart(line) }
            }
        }
    }

    private mutating func insertPart(_ part: Slice<UnsafeRawBufferPointer>) {
        let hash = Self.hash(part)
        parts.insert(hash)
        words.insert(hash)
    }

    private static func hash(_ text: Slice<UnsafeRawBufferPointer>) -> Int {
        var hasher = Hasher()
        for byte in text { hasher.combine(folded(byte)) }
        return hasher.finalize()
    }

    private static func insertRuns(of text: UnsafeRawBufferPointer, into runs: inout Set<Int>) {
        var window: UInt64 = 0
        for (index, byte) in text.enumerated() {
            window = window &<< 8 | UInt64(folded(byte))
            if index + 1 >= MemoryLayout.size(ofValue: window) { runs.insert(window.hashValue) }
        }
    }

    /// A query string has `+` for a space.
    private static func folded(_ byte: UInt8) -> UInt8 { byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte }
}
