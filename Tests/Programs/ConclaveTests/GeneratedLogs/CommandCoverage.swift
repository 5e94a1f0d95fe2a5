import ByteCodec

@testable import State

/// Tracks which commands of a schema have not taken effect yet.
///
/// It expects every tag of the schema, and every byte that selects a variant after a tag. Once a command shows an enum
/// whose name ends in `Command` or `Change`, at any depth, it also expects every case of that enum.
struct CommandCoverage {
    private var expected: Set<String> = []
    private(set) var effective: Set<String> = []

    var missing: [String] { expected.subtracting(effective).sorted() }

    init(of schema: Schema) {
        for tag in UInt8.min...UInt8.max where schema.commandDecoders.contains(Int(tag)) {
            expected.insert("tag \(tag)")
            for variant in Self.variants(of: tag, in: schema) { expected.insert("tag \(tag), variant \(variant)") }
        }
    }

    mutating func recordEffect(of command: Command) {
        var bytes: [UInt8] = []
        command.value.write(to: &bytes)
        effective.insert("tag \(bytes[0])")
        if bytes.count > 1 { effective.insert("tag \(bytes[0]), variant \(bytes[1])") }
        recordCases(in: command.value)
    }

    private mutating func recordCases(in value: Any) {
        guard type(of: value) != [UInt8].self, type(of: value) != ArraySlice<UInt8>.self else { return }
        let mirror = Mirror(reflecting: value)
        if mirror.displayStyle == .enum, case let name = String(reflecting: mirror.subjectType),
            name.hasSuffix("Command") || name.hasSuffix("Change"),
            effective.insert("\(name).\(mirror.children.first?.label ?? "\(value)")").inserted
        {
            expected.formUnion(Self.caseNames(ofEnum: mirror.subjectType).map { "\(name).\($0)" })
        }
        for child in mirror.children { recordCases(in: child.value) }
    }

    /// Returns the bytes that the decoder accepts after a tag, or none if it accepts most, as for a length or a number.
    private static func variants(of tag: UInt8, in schema: Schema) -> [UInt8] {
        let accepted = (UInt8.min...UInt8.max).filter { byte in
            let bytes = [byte]
            do throws(DecodingFailure) {
                _ = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
                    try schema.commandDecoders.read(Int(tag), from: &reader)
                }
                return true
            } catch {
                return error != .unknownValue
            }
        }
        return accepted.count < 128 ? accepted : []
    }

    /// Reads the names from Swift's type metadata, since an enum with associated values cannot be `CaseIterable`.
    private static func caseNames(ofEnum type: Any.Type) -> [String] {
        func follow(_ relativePointer: UnsafeRawPointer) -> UnsafeRawPointer {
            relativePointer + Int(relativePointer.load(as: Int32.self))
        }
        let metadata = unsafeBitCast(type, to: UnsafeRawPointer.self)
        let typeDescriptor = metadata.load(fromByteOffset: 8, as: UnsafeRawPointer.self)
        // A field descriptor has a 16-byte header that ends in the count, then 12-byte records that end in the name.
        let fieldDescriptor = follow(typeDescriptor + 16)
        return (0..<Int(fieldDescriptor.load(fromByteOffset: 12, as: UInt32.self))).map { (index: Int) in
            let record = fieldDescriptor + 16 + 12 * index
            return String(cString: follow(record + 8).assumingMemoryBound(to: CChar.self))
        }
    }
}
