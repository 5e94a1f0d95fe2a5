package import ByteCodec

/// A command, answer or refusal that is encoded with a leading tag, from which a ``Schema`` determines its type.
package protocol TaggedValue: Equatable, Sendable {
    /// The tags that encodings of this type start with. A tag above 255 takes two bytes. Numbers are never reused.
    static var tags: [Int] { get }

    /// Reads what follows the tag, which is one of ``tags``.
    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure)

    /// Writes the tag, then the members.
    func write(to bytes: inout [UInt8])
}

extension TaggedValue {
    func isEqual(to other: any TaggedValue) -> Bool { self == other as? Self }
}

/// The result of a capability's command; see ``Outcome/answer(_:)``.
package protocol StateAnswer: TaggedValue {}

/// Why a capability refuses a command or a query; see ``StoreFailure/refusal(_:)``.
package protocol StateRefusal: TaggedValue {}

/// The decoders of one kind of ``TaggedValue``, by tag.
struct TagDecoders<Value>: Sendable {
    typealias Decode = @Sendable (Int, inout ByteReader) throws(DecodingFailure) -> Value

    private var decoders: [Int: Decode] = [:]
    private var usedTags: Set<Int>

    /// - Parameter reserved: Tags that the caller decodes itself.
    init(reserved: [Int] = []) { usedTags = Set(reserved) }

    mutating func add(_ tags: [Int], _ decode: @escaping Decode) {
        for tag in tags {
            precondition(usedTags.insert(tag).inserted, "the tag \(tag) is registered twice for \(Value.self)")
            decoders[tag] = decode
        }
    }

    func contains(_ tag: Int) -> Bool { decoders[tag] != nil }

    func read(_ tag: Int, from reader: inout ByteReader) throws(DecodingFailure) -> Value {
        guard let decode = decoders[tag] else { throw .unknownValue }
        return try decode(tag, &reader)
    }
}
