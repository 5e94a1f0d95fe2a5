package import ByteCodec
internal import State

/// Everything that decides who may use a key, for a paired region to evaluate. It has no key material.
package struct KeyCopy: ByteCodable, Equatable, Sendable {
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
        record = try reader.read()
        aliases = try reader.texts(max: Self.listCountMax, bytesMax: KeyAlias.nameBytesMax)
        grants = try reader.list(max: Self.listCountMax)
    }

    /// Bounds decoded lists of keys, aliases and grants; far more than the API allows.
    package static let listCountMax = 65_536

    package func write(to bytes: inout [UInt8]) {
        bytes.write(record)
        bytes.write(list: aliases)
        bytes.write(list: grants)
    }

    /// Splits the copy into parts of about `byteCountMax`. Those after the first have only further grants.
    package func parts(byteCountMax: Int) -> [KeyCopy] {
        var parts = [KeyCopy(record: record, aliases: aliases, grants: [])]
        var bytes = parts[0].encoded
        for grant in grants {
            bytes.write(grant)
            if bytes.count > byteCountMax {
                let bareRecord = KeyRecord(id: record.id, createdAt: record.createdAt, policy: "")
                parts.append(KeyCopy(record: bareRecord, aliases: [], grants: []))
                bytes = grant.encoded
            }
            parts[parts.count - 1].grants.append(grant)
        }
        return parts
    }
}
