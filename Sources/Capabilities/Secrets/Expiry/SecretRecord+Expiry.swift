internal import CommandLine
internal import State

/// The parsed value of the `conclave:expires` tag.
enum ExpiryTag: Equatable {
    case date(Timestamp)
    case never
    case invalid

    static let key = TagKey("conclave:expires")

    /// Parses `never`, or an absolute ``Moment``, which is rounded down to whole seconds.
    init(_ text: String) {
        guard text != "never" else {
            self = .never
            return
        }
        let seconds = (try? Moment(text))?.absoluteMillisecondsSince1970.map { $0 / 1_000 }
        self = seconds.map { .date(Timestamp(millisecondsSince1970: $0 * 1_000)) } ?? .invalid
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
