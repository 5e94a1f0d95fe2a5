package import JSON

/// Refuses a member of AWS's model that Conclave cannot serve, and that would change the meaning of the call.
///
/// An empty text or list asks for nothing, and is accepted.
package struct UnsupportedShape: Shape {
    private let feature: String

    /// - Parameter feature: Completes "Conclave does not offer ...".
    package init(_ feature: String) { self.feature = feature }

    package var placeholder: Void { () }

    package func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> Void? {
        if case .string("") = value { return nil }
        if case .array(let items) = value, items.isEmpty { return nil }
        problems.violation(
            "Member must be left out, since Conclave does not offer \(feature)", value: .hidden, at: path)
        return nil
    }
}
