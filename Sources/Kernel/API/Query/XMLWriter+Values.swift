internal import Encodings

/// The Query protocol's encodings for values other than plain text (`iam-api.md` 3.2).
extension XMLWriter {
    /// Writes nothing if `value` is nil.
    package mutating func element(_ name: String, _ value: String?) {
        if let value { element(name, value) as Void }
    }

    package mutating func element(_ name: String, _ value: Int) { element(name, String(value)) }

    package mutating func element(_ name: String, _ value: Bool) { element(name, value ? "true" : "false") }

    /// Writes a time in whole seconds, such as `2026-10-14T07:06:50Z`.
    package mutating func element(_ name: String, secondsSince1970 seconds: Int64) {
        let time = CivilTime(secondsSince1970: seconds)
        let date = "\(time.date.year)-\(time.date.month.zeroPadded(to: 2))-\(time.date.day.zeroPadded(to: 2))"
        element(
            name,
            "\(date)T\(time.hour.zeroPadded(to: 2)):\(time.minute.zeroPadded(to: 2)):\(time.second.zeroPadded(to: 2))Z")
    }

    /// Writes a policy document. IAM percent-encodes these (RFC 3986, section 2.1), including spaces and plus signs.
    package mutating func element(_ name: String, document: String) { element(name, document.percentEncoded) }

    /// Writes a list. An empty list is written too, because clients expect the element.
    package mutating func list<Element>(
        _ name: String, _ elements: [Element], _ write: (Element, inout XMLWriter) -> Void
    ) {
        element(name) { xml in
            for element in elements { xml.element("member") { write(element, &$0) } }
        }
    }

    package mutating func list(_ name: String, _ texts: [String]) {
        element(name) { xml in
            for text in texts { xml.element("member", text) }
        }
    }
}
