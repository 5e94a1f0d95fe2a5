/// Whether a node writes its audit trail. Not an enum, so that a value from another release decodes and is passed on.
package struct AuditTrailStatus: RawRepresentable, Codable, Equatable, Sendable {
    package let rawValue: String

    package init(rawValue: String) { self.rawValue = rawValue }

    package static let off = Self(rawValue: "off")
    package static let on = Self(rawValue: "on")
    package static let failing = Self(rawValue: "failing")
}
