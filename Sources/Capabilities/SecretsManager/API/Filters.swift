internal import API
internal import State

/// What a filter of ListSecrets and BatchGetSecretValue looks at, in the order of AWS's validation text (behaviour 3.4).
enum FilterKey: String, CaseIterable, Sendable {
    case all
    case owningService = "owning-service"
    case name
    case tagKey = "tag-key"
    case description
    case tagValue = "tag-value"
    case primaryRegion = "primary-region"
}

/// A filter as it comes in. The model requires neither member; the service does (``FilterSet/init(_:)``).
struct Filter: InputStructure {
    let key: String?
    let values: [String]?

    init(reading members: inout Members) {
        key = members.optional("Key", Shapes.filterKey)
        values = members.optional("Values", Shapes.filterValues)
    }
}

/// The filters of one call: all of them must match (also two with the same key), each by any of its values. A value that begins with
/// `!` takes away what the rest of it finds: from what the other values find, or from everything if there are none (behaviour 3.4).
struct FilterSet: Sendable {
    private let filters: [Test]

    private struct Test: Sendable {
        let key: FilterKey
        /// Empty: everything is wanted.
        let wanted: [Value]
        let unwanted: [Value]

        func selects(_ isMatch: (Value) -> Bool) -> Bool {
            (wanted.isEmpty || wanted.contains(where: isMatch)) && !unwanted.contains(where: isMatch)
        }
    }

    private struct Value: Sendable {
        let text: String
        /// `text` in words, for the keys that match by words.
        let words: [[UInt8]]

        init(_ text: String) {
            self.text = text
            words = Words.split(text)
        }
    }

    /// - Throws: InvalidParameterException for a filter that lacks its key or its values.
    init(_ filters: [Filter]) throws(APIError) {
        var tests: [Test] = []
        for filter in filters {
            guard let key = filter.key.flatMap(FilterKey.init) else { throw APIError(.invalidParameter, "Invalid filter key") }
            guard let values = filter.values else {
                throw APIError(.invalidParameter, "Invalid filter values for key: \(key.rawValue)")
            }
            let wanted = values.filter { !$0.hasPrefix("!") }
            let unwanted = values.filter { $0.hasPrefix("!") }.map { String($0.dropFirst()) }
            tests.append(Test(key: key, wanted: wanted.map { Value($0) }, unwanted: unwanted.map { Value($0) }))
        }
        self.filters = tests
        guard wordCount <= Self.wordsMax else { throw APIError(.invalidParameter, "The filters may search for \(Self.wordsMax) words together.") }
    }

    /// Each word is looked for in all texts of each secret.
    static let wordsMax = 1_000

    private var wordCount: Int {
        filters.filter { $0.key == .all || $0.key == .description }.flatMap { $0.wanted + $0.unwanted }.reduce(0) { $0 + $1.words.count }
    }

    /// What every selected name begins with.
    var namePrefix: String { filters.first { $0.key == .name && $0.wanted.count == 1 }?.wanted[0].text ?? "" }

    /// Whether a secret with these attributes is selected.
    ///
    /// - Parameter primaryRegion: Of a secret that is or was replicated.
    func matches(name: String, description: String?, tags: [Tag], primaryRegion: String? = nil) -> Bool {
        filters.allSatisfy { filter in
            filter.selects { value in
                if filter.key == .primaryRegion { return primaryRegion.map { Self.begins($0, with: value) } ?? false }
                return Self.matches(filter.key, value, name: name, description: description, tags: tags)
            }
        }
    }

    private static func matches(_ key: FilterKey, _ value: Value, name: String, description: String?, tags: [Tag]) -> Bool {
        switch key {
        case .name: begins(name, with: value)
        case .tagKey: tags.contains { begins($0.key.rawValue, with: value) }
        case .tagValue: tags.contains { begins($0.value, with: value) }
        case .description: description.map { hasWords($0, of: value) } ?? false
        case .all:
            hasWords(name, of: value) || (description.map { hasWords($0, of: value) } ?? false)
                || tags.contains { hasWords($0.key.rawValue, of: value) || hasWords($0.value, of: value) }
        // Only replicated secrets have a primary region, and only other services' secrets an owner: there are none of either yet.
        case .primaryRegion, .owningService: false
        }
    }

    private static func begins(_ text: String, with value: Value) -> Bool { text.utf8.starts(with: value.text.utf8) }

    /// Every word of the value is the beginning of some word of the text, in any order. A value without words matches nothing.
    private static func hasWords(_ text: String, of value: Value) -> Bool {
        !value.words.isEmpty && value.words.allSatisfy { Words.contains(wordBeginningWith: $0, in: text) }
    }
}
