import AuditRecords
import CommandLine
import Foundation
import Testing

@testable import Operator
@testable import conclave

/// Checks the requests of the admin socket against `admin-requests.tsv`.
struct AdminRequestTests {
    private static let types = Conclave.adminRequests

    private let rows: [String]

    init() throws {
        let path = #filePath.split(separator: "/").dropLast().map { "/\($0)" }.joined() + "/admin-requests.tsv"
        rows = try TextFile.read(path).split(separator: "\n").filter { !$0.hasPrefix("#") }.map(String.init)
    }

    private func line(of row: String) -> Data { Data(row.prefix { $0 != "\t" }.utf8) }

    /// Returns each request that the row's line decodes as.
    private func requests(in row: String) -> [any AdminRequest] {
        Self.types.compactMap { $0.init(line: line(of: row)) }
    }

    /// Returns the request's row, whose JSON members are sorted by name.
    private func row(of request: any AdminRequest) throws -> String {
        let object = try JSONSerialization.jsonObject(with: request.line())
        let json = try JSONSerialization.data(withJSONObject: object, options: [.sortedKeys, .withoutEscapingSlashes])
        let record = request.auditFields.map { fields in
            (1...UInt8.max).compactMap(AuditField.init).flatMap(fields.values).joined(separator: " ")
        }
        return "\(String(decoding: json, as: UTF8.self))\t\(request.timeoutSeconds)\t\(record ?? "-")"
    }

    @Test func `each line is one request, with its released encoding, timeout and audit record`() throws {
        for expected in rows {
            #expect(try requests(in: expected).map(row) == [expected])
            #expect(try Self.types.parse(line(of: expected)).map(row) == expected)
        }
    }

    @Test func `each type of request has a row`() {
        let pinned = Set(rows.flatMap(requests).map { ObjectIdentifier(type(of: $0)) })
        #expect(Self.types.filter { !pinned.contains(ObjectIdentifier($0)) }.map { "\($0)" } == [])
    }
}
