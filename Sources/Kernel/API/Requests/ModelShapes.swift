/// The member shapes that several services' models share, named as in those models (behaviour 1.6). The limits are
/// AWS's unless noted.
///
/// A capability adds its own shapes in an extension.
package enum Shapes {
    /// Unconstrained here, because each service validates the length and characters of its own names.
    package static let name = StringShape()
    package static let description = StringShape(0...2048)
    package static let nextToken = StringShape(1...4096)
    package static let roleARN = StringShape(20...2048)

    // Tags. AWS's model limits neither the list of tags nor the list of keys. The limit on the number of keys is
    // Conclave's own: ten times what a resource can have.
    package static let tagKey = StringShape(1...128)
    package static let tagValue = StringShape(0...256)
    package static let tagKeys = StringListShape(count: 0...500, element: tagKey)
}
