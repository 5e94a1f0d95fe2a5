package import NIOCore

/// A row of docs/reference/limits.md. Its value must be the constant that enforces the limit, never a copy.
package struct DocumentedLimit: Encodable, Sendable {
    private enum Unit: String, Encodable { case count, bytes, characters, seconds }

    private let subject: String
    private let value: Int
    private let unit: Unit

    package static func count(_ value: some BinaryInteger, _ subject: String) -> Self {
        Self(subject: subject, value: Int(value), unit: .count)
    }

    package static func bytes(_ value: some BinaryInteger, _ subject: String) -> Self {
        Self(subject: subject, value: Int(value), unit: .bytes)
    }

    package static func characters(_ value: some BinaryInteger, _ subject: String) -> Self {
        Self(subject: subject, value: Int(value), unit: .characters)
    }

    package static func seconds(_ value: some BinaryInteger, _ subject: String) -> Self {
        Self(subject: subject, value: Int(value), unit: .seconds)
    }

    package static func duration(_ value: TimeAmount, _ subject: String) -> Self {
        seconds(value.nanoseconds / 1_000_000_000, subject)
    }
}

/// The limits under one heading of the page. Sections with the same topic are merged.
package struct LimitSection: Encodable, Sendable {
    private let topic: String
    private let limits: [DocumentedLimit]

    package init(_ topic: String, _ limits: [DocumentedLimit]) {
        self.topic = topic
        self.limits = limits
    }
}
