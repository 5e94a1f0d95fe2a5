internal import ByteCodec
internal import Encodings
internal import Glibc

/// The fields of an audit record in stored form: each field's number, length and text. Two sets of fields are merged by
/// concatenating their bytes.
package struct AuditFields: Equatable, Sendable {
    package private(set) var bytes: [UInt8]

    init(bytes: [UInt8]) { self.bytes = bytes }
    package init(capacity: Int = 0) { bytes = [UInt8](capacity: capacity) }

    package init(
        _ kind: AuditKind, _ action: some AuditAction, of service: String = "conclave",
        _ details: KeyValuePairs<String, String?> = [:]
    ) {
        self.init(kind, operation: action.rawValue, of: service, details)
    }

    /// Only for an API operation or an admin query, whose name a service lists. Anything else is an ``AuditAction``.
    package init(
        _ kind: AuditKind, operation: String, of service: String = "conclave",
        _ details: KeyValuePairs<String, String?> = [:]
    ) {
        bytes = []
        add(.service, service)
        add(.action, operation)
        add(.kind, kind.rawValue)
        add(details: details)
    }

    package mutating func add(details: KeyValuePairs<String, String?>) {
        for case (let name, let value?) in details { add(.detail, "\(name)=\(value)") }
    }

    package mutating func add(_ field: AuditField, _ text: String?) {
        if let text { add(field, utf8: text.utf8.span.bytes) }
    }

    /// Adds raw text. Invalid UTF-8 is repaired when the field is read.
    package mutating func add(_ field: AuditField, utf8: RawSpan) {
        bytes.append(field.rawValue)
        bytes.write(field: utf8)
    }

    package mutating func add(_ others: AuditFields) { bytes += others.bytes }

    package func with(_ outcome: AuditOutcome) -> AuditFields {
        var fields = self
        fields.add(.outcome, outcome.rawValue)
        return fields
    }

    package func without(_ field: AuditField) -> AuditFields {
        var remainingFields = AuditFields()
        read { for (other, text) in $0 where other != field { remainingFields.add(other, text.text) } }
        return remainingFields
    }

    /// Returns a copy with each text truncated to the length that `byteCountMax` gives for its field.
    package func truncated(to byteCountMax: (AuditField) -> Int) -> AuditFields {
        var truncatedFields = AuditFields(capacity: 768)
        read {
            for (field, text) in $0 {
                truncatedFields.add(field, utf8: text.bytes.extracting(first: byteCountMax(field)))
            }
        }
        return truncatedFields
    }

    /// The fields without the secrets of tokens. `add` must not do this: `apply` builds records too, and their text is
    /// part of the state's hash.
    var redactingTokens: AuditFields {
        guard bytes.withUnsafeBytes(TokenText.containsToken) else { return self }
        var redactedFields = AuditFields(capacity: bytes.count)
        read {
            for (field, text) in $0 {
                let redacted = TokenText.redact(text) ?? Array(text)
                redactedFields.add(field, utf8: redacted.span.bytes)
            }
        }
        return redactedFields
    }

    package func has(_ field: AuditField) -> Bool { read { $0[field] != nil } }

    /// The field's first value.
    package subscript(field: AuditField) -> String? { read { $0[field]?.text } }

    /// Returns the field's values without duplicates, which a retried call may have added.
    package func values(_ field: AuditField) -> [String] {
        var texts: [String] = []
        read {
            for (other, text) in $0 where other == field && !texts.contains(where: text.equals) {
                texts.append(text.text)
            }
        }
        return texts
    }

    private func read<Result>(_ body: (FieldReader) -> Result) -> Result {
        bytes.withUnsafeBytes { body(FieldReader(remainingBytes: $0)) }
    }
}

/// Iterates over fields in place, without copying, since searches scan millions of them. Stops at bytes that are not a
/// valid field.
package struct FieldReader: Sequence, IteratorProtocol {
    var remainingBytes: UnsafeRawBufferPointer

    package init(remainingBytes: UnsafeRawBufferPointer) { self.remainingBytes = remainingBytes }

    package mutating func next() -> (field: AuditField, text: UnsafeRawBufferPointer)? {
        while let tag = remainingBytes.first {
            var start = 1
            var count = 0
            repeat {
                guard start < remainingBytes.count, start < 5 else { return nil }
                count |= Int(remainingBytes[start] & 0x7F) << (7 * (start - 1))
                start += 1
            } while remainingBytes[start - 1] >= 0x80
            guard count <= remainingBytes.count - start else { return nil }
            let text = remainingBytes.part(start, count)
            remainingBytes = remainingBytes.part(from: start + count)
            if let field = AuditField(rawValue: tag) { return (field, text) }
        }
        return nil
    }

    /// Calls `body` for each field that a file's summary indexes.
    package func forEachIndexed(_ body: (_ field: UInt8, _ text: UnsafeRawBufferPointer) -> Void) {
        for (field, text) in self where field.isIndexed { body(field.rawValue, text) }
    }

    package subscript(field: AuditField) -> UnsafeRawBufferPointer? { first { $0.field == field }?.text }
}

extension UnsafeRawBufferPointer {
    package var text: String { String(decoding: self, as: UTF8.self) }

    package func part(_ start: Int, _ count: Int) -> Self { Self(rebasing: self[start..<(start + count)]) }
    package func part(from start: Int) -> Self { Self(rebasing: self[start...]) }
    // These are not generic, since another module would run a generic version unspecialised, several times for each
    // record of a file.
    package func number(at offset: Int) -> UInt32 {
        UInt32(bigEndian: loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }
    package func number(at offset: Int) -> UInt64 {
        UInt64(bigEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
    package func number(at offset: Int) -> Int64 {
        Int64(bigEndian: loadUnaligned(fromByteOffset: offset, as: Int64.self))
    }

    package func equals(_ text: String) -> Bool {
        count == text.utf8.count && text.utf8.span.bytes.withUnsafeBytes { equals(bytes: $0) }
    }

    package func equals(bytes other: Self) -> Bool {
        guard count == other.count, let baseAddress, let start = other.baseAddress else {
            return isEmpty && other.isEmpty
        }
        return memcmp(baseAddress, start, count) == 0
    }
}
