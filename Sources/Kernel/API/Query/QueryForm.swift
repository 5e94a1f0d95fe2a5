internal import Encodings
internal import HTTPServer
internal import JSON

/// Parses the forms of AWS's Query protocol (`application/x-www-form-urlencoded`), such as
/// `Action=GetCallerIdentity&Version=2011-06-15`.
package enum QueryForm {
    /// The maximum number of parameters per request. The largest request that AWS defines, with 50 tags, has about 150.
    package static let parametersMax = 1_000

    /// The maximum length of a parameter name, in bytes. No operation has a longer one.
    private static let nameByteCountMax = 128

    /// The maximum number of bytes that ``value(of:in:)`` returns. No operation name is that long.
    static let valueByteCountMax = 128

    /// Returns the value of the first parameter called `name`, truncated to ``valueByteCountMax``, or nil if there is
    /// none.
    ///
    /// The form may be unauthenticated, so other parameters cost only a name comparison.
    static func value(of name: String, in body: RawSpan) -> String? {
        var value: String?
        forEachPair(in: body) { pair in
            guard PercentDecoder(pair.name).elementsEqual(name.utf8) else { return true }
            value = text(PercentDecoder(pair.value).prefix(valueByteCountMax))
            return false
        }
        return value
    }

    /// Parses all parameters into a tree of objects and lists. Returns nil if there are too many parameters.
    static func parse(of body: RawSpan) -> JSONValue? {
        var parameters: [QueryParameter] = []
        var count = 0
        forEachPair(in: body) { pair in
            count += 1
            // Unknown parameters are ignored anyway. Drop overlong and non-ASCII names early, because comparing them is
            // slow.
            let name = Array(PercentDecoder(pair.name).prefix(nameByteCountMax + 1))
            if name.count <= nameByteCountMax, name.allSatisfy({ $0 < 0x80 }) {
                parameters.append(QueryParameter(name: text(name), value: text(PercentDecoder(pair.value))))
            }
            return count <= parametersMax
        }
        return count <= parametersMax ? QueryParameter.object(parameters) : nil
    }

    /// Returns the decoded parameters of a query string, in order and without nesting.
    static func pairs(in query: RawSpan) -> [(name: String, value: String)] {
        var pairs: [(name: String, value: String)] = []
        forEachPair(in: query) { pair in
            pairs.append((text(PercentDecoder(pair.name)), text(PercentDecoder(pair.value))))
            return true
        }
        return pairs
    }

    static func decoded(_ encoded: Substring) -> String {
        Array(encoded.utf8).withUnsafeBytes { text(PercentDecoder($0[...])) }
    }

    private typealias Bytes = Slice<UnsafeRawBufferPointer>

    /// - Parameter visit: Returns false to stop the iteration.
    private static func forEachPair(in body: RawSpan, _ visit: ((name: Bytes, value: Bytes)) -> Bool) {
        body.withUnsafeBytes { bytes in
            var remaining = bytes[...]
            while !remaining.isEmpty {
                let pair = prefix(of: remaining, before: UInt8(ascii: "&"))
                remaining = remaining[pair.endIndex...].dropFirst()
                let name = prefix(of: pair, before: UInt8(ascii: "="))
                guard pair.isEmpty || visit((name, pair[name.endIndex...].dropFirst())) else { return }
            }
        }
    }

    /// Like ``PercentDecoder``, this indexes the buffer: a slice's generic methods would hold the event loop of a quick
    /// build for half a second on the largest policy.
    private static func prefix(of bytes: Bytes, before separator: UInt8) -> Bytes {
        let (buffer, limit) = (bytes.base, bytes.endIndex)
        var end = bytes.startIndex
        while end < limit, buffer[end] != separator { end += 1 }
        return bytes[..<end]
    }

    /// Decodes UTF-8, replacing invalid bytes with U+FFFD as browsers do (WHATWG URL, section 5.1).
    private static func text(_ bytes: some Sequence<UInt8>) -> String { String(decoding: Array(bytes), as: UTF8.self) }

    /// Percent-decodes bytes lazily. A `+` becomes a space. A `%` that is not followed by two hexadecimal digits is
    /// kept as is.
    private struct PercentDecoder: Sequence, IteratorProtocol {
        private let bytes: UnsafeRawBufferPointer
        private var offset = 0

        init(_ encoded: Bytes) { bytes = UnsafeRawBufferPointer(rebasing: encoded) }

        mutating func next() -> UInt8? {
            guard offset < bytes.count else { return nil }
            let byte = bytes[offset]
            offset += 1
            if byte == UInt8(ascii: "+") { return UInt8(ascii: " ") }
            guard byte == HTTPCharacters.percent, offset + 2 <= bytes.count,
                let high = PercentEncoding.value(of: bytes[offset]),
                let low = PercentEncoding.value(of: bytes[offset + 1])
            else { return byte }
            offset += 2
            return high << 4 | low
        }
    }
}
