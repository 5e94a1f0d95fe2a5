internal import NIOCore

/// Closure-based helpers that write the closing bracket automatically.
extension JSONWriter {
    /// Returns one JSON object as a string. Not for secrets, since the result is never wiped.
    package static func text(_ members: (inout JSONWriter) -> Void) -> String {
        var json = JSONWriter()
        json.object(members)
        return String(buffer: json.finish())
    }

    package mutating func object(_ members: (inout JSONWriter) -> Void) {
        beginObject()
        members(&self)
        endObject()
    }

    package mutating func object(_ name: StaticString, _ members: (inout JSONWriter) -> Void) {
        self.name(name)
        object(members)
    }

    @inlinable
    public mutating func array<Element>(
        _ name: StaticString, _ elements: [Element], _ write: (inout JSONWriter, Element) -> Void
    ) {
        self.name(name)
        beginArray()
        for element in elements { write(&self, element) }
        endArray()
    }

    /// Writes a dictionary as an object, sorted by key.
    package mutating func member(_ name: StaticString, _ texts: [String: String]) {
        object(name) { json in
            for (key, value) in texts.sorted(by: <) {
                json.name(key)
                json.string(value)
            }
        }
    }

    package mutating func member(_ name: StaticString, ifPresent text: String?) {
        if let text { member(name, text) }
    }
}
