package import JSON
package import State

/// Writers for member types that several services' responses share.
extension JSONWriter {
    /// Writes a timestamp, in seconds since 1970.
    package mutating func member(_ name: StaticString, _ time: Timestamp) {
        member(name, millisecondsSince1970: time.millisecondsSince1970)
    }

    /// Writes a UTC day as the timestamp of its start (behaviour 1.2).
    package mutating func member(_ name: StaticString, _ day: UTCDay) { member(name, day.start) }

    /// Writes tags as objects with `Key` and `Value`, in the given order.
    package mutating func member(_ name: StaticString, _ tags: [Tag]) {
        self.name(name)
        beginArray()
        for tag in tags {
            beginObject()
            member("Key", tag.key.rawValue)
            member("Value", tag.value)
            endObject()
        }
        endArray()
    }

    package mutating func member(_ name: StaticString, objects: [some OutputStructure]) {
        array(name, objects) { json, object in json.object { object.write(to: &$0) } }
    }
}

/// An output that a closure writes, for results too small to need their own type.
package struct ClosureOutput: OutputStructure {
    private let writeMembers: @Sendable (inout JSONWriter) -> Void

    package init(writeMembers: @escaping @Sendable (inout JSONWriter) -> Void) { self.writeMembers = writeMembers }

    package func write(to json: inout JSONWriter) { writeMembers(&json) }
}
