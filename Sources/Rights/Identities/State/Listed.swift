/// A list in a record. It is not written when it is empty, and is empty when it is not there, so releases can add lists.
@propertyWrapper
struct Listed<Element: Codable & Equatable & Sendable>: Codable, Equatable, Sendable {
    var wrappedValue: [Element]

    init(wrappedValue: [Element]) { self.wrappedValue = wrappedValue }

    init(from decoder: any Decoder) throws { wrappedValue = try decoder.singleValueContainer().decode([Element].self) }

    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(wrappedValue)
    }
}

// The compiler's own coding of a record calls these two for its lists.

extension KeyedDecodingContainer {
    func decode<Element>(_ type: Listed<Element>.Type, forKey key: Key) throws -> Listed<Element> {
        try decodeIfPresent(type, forKey: key) ?? Listed(wrappedValue: [])
    }
}

extension KeyedEncodingContainer {
    mutating func encode<Element>(_ list: Listed<Element>, forKey key: Key) throws {
        if !list.wrappedValue.isEmpty { try encode(list.wrappedValue, forKey: key) }
    }
}
