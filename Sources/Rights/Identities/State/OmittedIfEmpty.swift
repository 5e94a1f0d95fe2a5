/// A list in a record that is omitted when empty and decodes as empty when absent, so that releases can add lists.
@propertyWrapper
struct OmittedIfEmpty<Element: Codable & Equatable & Sendable>: Codable, Equatable, Sendable {
    var wrappedValue: [Element]

    init(wrappedValue: [Element]) { self.wrappedValue = wrappedValue }

    init(from decoder: any Decoder) throws { wrappedValue = try decoder.singleValueContainer().decode([Element].self) }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(wrappedValue)
    }
}

// The compiler-synthesized Codable conformances call these two overloads for a record's lists.

extension KeyedDecodingContainer {
    func decode<Element>(_ type: OmittedIfEmpty<Element>.Type, forKey key: Key) throws -> OmittedIfEmpty<Element> {
        try decodeIfPresent(type, forKey: key) ?? OmittedIfEmpty(wrappedValue: [])
    }
}

extension KeyedEncodingContainer {
    mutating func encode<Element>(_ list: OmittedIfEmpty<Element>, forKey key: Key) throws {
        if !list.wrappedValue.isEmpty { try encode(list.wrappedValue, forKey: key) }
    }
}
