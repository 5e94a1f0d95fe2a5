import Foundation

@testable import Keyring
@testable import State
@testable import StateSupport

/// Finds the terms of the cluster's keys that data needs, without the help of `wrappedKeys` or a `SweepRule`.
enum KeyTermScanner {
    /// Returns the terms of all wrapped keys in the bytes. Each names its wrapping key from its fourth byte on.
    static func terms(in bytes: [UInt8]) -> Set<UInt32> {
        var found: Set<UInt32> = []
        for family in KeyFamily.allCases {
            for start in offsets(of: family.rawValue, in: bytes) where start >= 3 {
                let wrapped = Array(bytes[(start - 3)...])
                if let term = Keyring.term(ofWrapped: wrapped.span.bytes) { found.insert(term) }
            }
        }
        // The rows of IAM users are JSON, with their wrapped keys in Base64.
        let member = #""wrappedSecret":""#
        for start in offsets(of: member, in: bytes) {
            let base64 = bytes[(start + member.utf8.count)...].prefix { $0 != UInt8(ascii: "\"") }
            found.formUnion(terms(in: Array(Data(base64Encoded: Data(base64)) ?? Data())))
        }
        return found
    }

    /// Names the rows that are sealed, or hold a wrapped key, under a term before `term`.
    static func rows(needingKeysBefore term: UInt32, in store: StateStore) throws -> [String] {
        let sealedTables = Set(store.schema.tables.filter(\.isSealed).map(\.name))
        let rows = try store.dump().filter { row in
            let (key, value) = (row.key, row.value)
            guard sealedTables.contains(row.table) else { return terms(in: value).contains { $0 < term } }
            guard let rowTerm = Keyring.term(ofRecord: value.span.bytes), rowTerm >= term else { return true }
            let plaintext = try store.keyring.openRecord(value.span.bytes, table: row.table, key: key.span.bytes)
            return terms(in: plaintext).contains { $0 < term }
        }
        return rows.map { "\($0.table) \(StateKeys.describe($0.key))" }
    }

    private static func offsets(of text: String, in bytes: [UInt8]) -> [Int] {
        // `firstRange(of:)` would take most of the tests' time.
        bytes.withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress, let first = text.utf8.first else { return [] }
            let end = buffer.count - text.utf8.count
            var offsets: [Int] = []
            var offset = 0
            while offset < end, let match = memchr(base + offset, Int32(first), end - offset) {
                offset = UnsafeRawPointer(match) - base
                if memcmp(match, text, text.utf8.count) == 0 { offsets.append(offset) }
                offset += 1
            }
            return offsets
        }
    }
}
