internal import State

/// The parsed value of the `conclave:expires` tag.
enum ExpiryTag: Equatable {
    case date(Timestamp)
    case never
    case invalid

    static let key = TagKey("conclave:expires")

    /// Parses `never`, a date (meaning the start of that day in UTC), or an RFC 3339 time.
    init(_ text: String) {
        guard text != "never" else {
            self = .never
            return
        }
        let seconds =
            DateFields(text.utf8, pattern: "####-##-##")?.secondsSince1970()
            ?? Self.seconds(ofTime: text.uppercased().utf8)
        self = seconds.map { .date(Timestamp(millisecondsSince1970: $0 * 1_000)) } ?? .invalid
    }

    private static func seconds(ofTime text: String.UTF8View) -> Int64? {
        let pattern = "####-##-##T##:##:##"
        guard let localSeconds = DateFields(text.prefix(pattern.utf8.count), pattern: pattern)?.secondsSince1970()
        else { return nil }
        var zone = text.dropFirst(pattern.utf8.count)
        if zone.first == UInt8(ascii: ".") {
            zone = zone.dropFirst().drop { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        }
        if zone.elementsEqual("Z".utf8) { return localSeconds }
        guard let offset = (DateFields(zone, pattern: "+##:##") ?? DateFields(zone, pattern: "-##:##"))?.numbers,
            offset[0] < 24, offset[1] < 60
        else {
            return nil
        }
        return localSeconds + Int64(offset[0] * 3_600 + offset[1] * 60) * (zone.first == UInt8(ascii: "+") ? -1 : 1)
    }
}

extension SecretRecord {
    /// When the secret expires, according to its tag or otherwise its AWSCURRENT version. Nil if the secret is
    /// scheduled for deletion.
    ///
    /// Show it only to callers who may describe the secret.
    package var expiry: Expiry? {
        guard deletion == nil else { return nil }
        switch expiryTag {
        case .date(let end): return Expiry(from: nil, to: end)
        case .never: return nil
        case .invalid, nil: return currentExpiry
        }
    }

    var expiryTag: ExpiryTag? { expiryTagText.map { ExpiryTag($0) } }

    /// Whether the secret has a row in the `dated` table. `apply` depends on this rule, but not on how the tag is
    /// parsed.
    var mayExpire: Bool { deletion == nil && (currentExpiry != nil || expiryTagText != nil) }

    private var expiryTagText: String? { tags?.first { $0.key == ExpiryTag.key }?.value }

    private var currentExpiry: Expiry? { versions.first { $0.expiry != nil && $0.labels.contains(.current) }?.expiry }
}
