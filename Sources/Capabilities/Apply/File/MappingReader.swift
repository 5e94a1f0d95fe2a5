internal import CommandLine
internal import Providers

/// Reads one mapping of the file. Its errors name the line and the key, but no value, which might be a pasted secret.
///
/// A key without a value is an error, since that is how a truncated file or an unset template variable looks.
struct MappingReader {
    private static let textByteCountMax = 1_024

    private let path: String
    /// The line of the first key that is not merged.
    let line: Int
    private var entries: [String: (line: Int, value: YAMLValue)] = [:]

    init(_ value: YAMLValue, keys: [String], path: String, parentLine: Int) throws {
        self.path = path
        line = (value.firstOwnKey ?? value).line ?? parentLine
        guard let pairs = value.pairs else { throw failure("expected keys with values, such as '\(keys[0]): ...'") }
        for (key, value) in pairs {
            let name = key.text ?? ""
            entries[name] = (key.line ?? line, value)
            guard !keys.contains(name) else { continue }
            let isWord = name.count <= 30 && name.allSatisfy { $0.isLetter || "-_< ".contains($0) }
            let advice = Self.advice(forKey: name) ?? "known are \(keys.joined(separator: ", "))"
            throw failure("unknown key\(isWord ? " '\(name)'" : ""); \(advice)", at: name)
        }
    }

    private static func advice(forKey key: String) -> String? {
        switch key {
        case "url", "url-file": "put a receiver's URL into the file NAME.url of --secrets-dir"
        case "client-secret", "client-secret-file": "put the secret into the file client-secret of --secrets-dir"
        case "ca-file": "the file names no path, so write the certificate itself below 'ca: |'"
        case "token-file": "the file names no path, so use 'conclave operator provider allow' for this provider"
        case "for": "give a timed grant with 'conclave access grant'"
        default: nil
        }
    }

    func failure(_ message: String, at key: String? = nil) -> CommandFailure {
        CommandFailure("'\(path)', line \(key.flatMap { entries[$0]?.line } ?? line): \(message)")
    }

    func has(_ key: String) -> Bool { entries[key] != nil }

    /// Throws if one of the keys is present.
    func refuse(_ keys: [String], because reason: String) throws {
        if let key = keys.first(where: has) { throw failure("'\(key)' \(reason)", at: key) }
    }

    func text(_ key: String) throws -> String? { try entries[key].map { try text(of: $0.value, key: key) } }

    func requiredText(_ key: String) throws -> String {
        guard let text = try text(key) else { throw failure("'\(key)' is missing") }
        return text
    }

    /// Reads one value, or a list of at least one.
    func texts(_ key: String, countMax: Int = 32) throws -> [String] {
        guard let value = entries[key]?.value else { return [] }
        let items = value.items ?? [value]
        guard (1...countMax).contains(items.count) else {
            throw failure("'\(key)' takes 1 to \(countMax) values", at: key)
        }
        return try items.map { try text(of: $0, key: key) }
    }

    private func text(of value: YAMLValue, key: String) throws -> String {
        guard case .scalar(let scalar) = value, scalar.tag == nil, !value.isNull, let text = value.text,
            (1...Self.textByteCountMax).contains(text.utf8.count)
        else {
            throw failure(
                "'\(key)' needs one value of up to \(Self.textByteCountMax) bytes, without a tag (!)", at: key)
        }
        return text
    }

    func flag(_ key: String, default defaultValue: Bool = false) throws -> Bool {
        guard let text = try text(key) else { return defaultValue }
        guard let flag = try? SettingParser.flag(text) else { throw failure("'\(key)' is true or false", at: key) }
        return flag
    }

    func seconds(_ key: String, max: Int64) throws -> Int64? {
        guard let text = try text(key) else { return nil }
        let duration: DurationText?
        do { duration = try DurationText(text) } catch { throw failure("'\(key)' \(error.reason)", at: key) }
        guard let duration, (1...max).contains(duration.seconds) else {
            throw failure("'\(key)' is a length of time like 30m or 6h, up to \(DurationText.text(max))", at: key)
        }
        return duration.seconds
    }

    func certificates() throws -> String? {
        guard let value = entries["ca"]?.value else { return nil }
        guard let pem = CAFile.certificates(inText: value.text ?? "") else {
            throw failure("write the CA's PEM certificate, indented, below 'ca: |'", at: "ca")
        }
        return pem
    }

    func mapping(_ key: String, keys: [String]) throws -> MappingReader? {
        try entries[key].map { try MappingReader($0.value, keys: keys, path: path, parentLine: $0.line) }
    }

    func mappings(_ key: String, keys: [String], countMax: Int) throws -> [MappingReader]? {
        guard let (line, value) = entries[key] else { return nil }
        guard let items = value.items else {
            throw failure("'\(key)' needs a list of entries that begin with '- '; for none, write []", at: key)
        }
        guard items.count <= countMax else { throw failure("'\(key)' has more than \(countMax) entries", at: key) }
        return try items.map { try MappingReader($0, keys: keys, path: path, parentLine: line) }
    }
}

extension YAMLValue {
    fileprivate var line: Int? { if case .scalar(let scalar) = self { scalar.line } else { nil } }
}
