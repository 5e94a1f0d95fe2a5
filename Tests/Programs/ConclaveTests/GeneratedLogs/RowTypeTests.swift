import ByteCodec
import Foundation
import Testing

@testable import State

extension StateRow {
    static func owns(_ key: [UInt8], inTable name: String) -> Bool {
        guard table.name == name else { return false }
        return self is any SingleRow.Type ? key == prefix : ownPrefixes.contains { key.starts(with: $0) }
    }
}

@Suite("The row types of the shipped schema")
struct RowTypeTests {
    private struct Intruder: StateRow {
        static let table = TableDescription.cluster
        static let prefix = Array("rekey".utf8)

        init(from reader: inout ByteReader) {}
        func write(to bytes: inout [UInt8]) {}
    }

    private func overlaps(among types: [any StateRow.Type]) -> [String] {
        types.flatMap { type in
            types.filter { other in
                other != type && other.ownPrefixes.contains { type.owns($0, inTable: other.table.name) }
            }.map { "\(type) includes \($0)" }
        }
    }

    @Test func noKeyBelongsToTwoTypes() {
        let types = GeneratedLog.schema.rows
        #expect(overlaps(among: types) == [])
        #expect(overlaps(among: types + [Intruder.self]) == ["Intruder includes Rekeying"])
    }

    /// Their keys differ from the owner's only after a region's name, which a comparison of prefixes cannot check.
    @Test func noFurtherTypeExtendsTheKeysOfAnother() {
        let names = GeneratedLog.schema.rows.filter { $0.ownPrefixes.isEmpty }.map { "\($0)" }
        #expect(names.sorted() == ["DeliveryCheckpoint", "FunctionUpload", "StoredComparisonPage"])
    }

    @Test func everyTypeInTheSourceIsListedInAStateDescription() throws {
        let sources = #filePath.split(separator: "/").dropLast(5).map { "/\($0)" }.joined() + "/Sources/"
        let conformance = try NSRegularExpression(
            pattern:
                #"(?:struct|enum|class|extension) (?:\w+\.)*(\w+):[\w\s,]*\b(?:State|Single|Region|Marker|Wrapper)Row\b"#
        )
        var declared: [String] = []
        for path in try FileManager.default.subpathsOfDirectory(atPath: sources) where path.hasSuffix(".swift") {
            let source = try String(contentsOfFile: sources + path, encoding: .utf8)
            for match in conformance.matches(in: source, range: NSRange(source.startIndex..., in: source)) {
                declared.append(NSString(string: source).substring(with: match.range(at: 1)))
            }
        }
        #expect(declared.sorted() == GeneratedLog.schema.rows.map { "\($0)" }.sorted())
    }
}
