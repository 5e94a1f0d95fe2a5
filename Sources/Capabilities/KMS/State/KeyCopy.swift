package import ByteCodec
internal import State

/// Everything that decides who may use a key, for a paired region to evaluate. It has no key material.
package struct KeyCopy: Equatable, Sendable {
    package var record: KeyRecord
    /// Sorted.
    package var aliases: [String]
    package var grants: [KeyGrant]

    package init(record: KeyRecord, aliases: [String], grants: [KeyGrant]) {
        self.record = KeyRecord(id: record.id, createdAt: record.createdAt, policy: record.policy)
        self.record.state = record.state
        self.record.tags = record.tags
        self.aliases = aliases
        self.grants = grants
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        record = try reader.keyRecord()
        aliases = try reader.list(max: Self.listCountMax) { reader throws(DecodingFailure) in
            try reader.text(max: KeyAlias.nameBytesMax)
        }
        grants = try reader.list(max: Self.listCountMax) { reader throws(DecodingFailure) in try reader.keyGrant() }
    }

    /// Bounds decoded lists of keys, aliases and grants; far more than the API allows.
    package static let listCountMax = 65_536

    package func encode(to bytes: inout [UInt8]) {
        bytes.write(record)
        bytes.write(list: aliases) { $0.write($1) }
        bytes.write(list: grants) { $0.write($1) }
    }

    /// Splits the copy into parts of about `byteCountMax`. Those after the first have only further grants.
    package func parts(byteCountMax: Int) -> [KeyCopy] {
        var parts = [KeyCopy(record: record, aliases: aliases, grants: [])]
        var bytes: [UInt8] = []
        parts[0].encode(to: &bytes)
        for grant in grants {
            bytes.write(grant)
            if bytes.count > byteCountMax {
                let bareRecord = KeyRecord(id: record.id, createdAt: record.createdAt, policy: "")
                parts.append(KeyCopy(record: bareRecord, aliases: [], grants: []))
                bytes = []
                bytes.write(grant)
            }
            parts[parts.count - 1].grants.append(grant)
        }
        return parts
    }
}
