package import ByteCodec
internal import Crypto
internal import Synchronization

/// The audit record of one call or system event: `time (8) | request ID (16) | fields`. It is converted to CloudTrail's
/// format when it is read.
package struct AuditRecord: Equatable, Sendable {
    package static let headerByteCount = 24

    /// When the call or event began, in milliseconds since 1970.
    package var time: Int64
    package var requestID: AuditID
    package var fields: AuditFields

    package init(_ fields: AuditFields, at time: Int64, requestID: AuditID = .random()) {
        self.fields = fields
        self.time = time
        self.requestID = requestID
    }

    /// The record without the secrets of tokens, which a caller can put into any text.
    package var redactingTokens: AuditRecord { AuditRecord(fields.redactingTokens, at: time, requestID: requestID) }

    /// Writes the record with a length prefix.
    package func write(to bytes: inout [UInt8]) {
        bytes.write(count: Self.headerByteCount + fields.bytes.count, .uint32)
        bytes.write(time)
        requestID.write(to: &bytes)
        bytes.write(raw: fields.bytes)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let count = try reader.count(.uint32) - Self.headerByteCount
        guard count >= 0 else { throw .truncated }
        time = try reader.number()
        requestID = try AuditID(from: &reader)
        fields = AuditFields(bytes: try reader.bytes(count))
    }
}

/// Builds the audit record of a call in progress; each step adds what it learns. Thread-safe.
package final class AuditRecordBuilder: Sendable {
    /// The record of the admin request that this task is handling.
    @TaskLocal package static var current: AuditRecordBuilder?

    private let state: Mutex<AuditRecord>
    private let hasChangedState = Atomic(false)
    /// The size of the fields when they last equalled the pending record's; 0 if they never did. A running call only
    /// appends fields, so equal sizes mean equal fields.
    private let pendingByteCount = Atomic(0)

    package init(_ record: consuming AuditRecord) { state = Mutex(copy record) }

    package var record: AuditRecord { state.withLock { $0 } }

    package func add(_ body: (inout AuditFields) -> Void) { state.withLock { body(&$0.fields) } }

    /// Sets the record's time, in milliseconds since 1970. A call that has waited is recorded with the time of its
    /// response.
    package func setTime(to time: Int64) { state.withLock { $0.time = time } }

    /// Whether the call has changed the state, which then keeps this record pending until the trail has it. See
    /// ``Receipts``.
    package var isPendingInState: Bool { hasChangedState.load(ordering: .relaxed) }

    /// Records that a mutation of the call has changed the state.
    ///
    /// - Parameter loggedRecord: The record in the mutation's log entry, if it has one.
    /// - Parameter addResult: Adds the same fields that `apply` has added to that record.
    package func addChange(loggedRecord: AuditRecord?, addResult: (inout AuditFields) -> Void) {
        state.withLock { record in
            // A call with several changes may be recovered from the pending record of its first one.
            let isFirstChange = !hasChangedState.exchange(true, ordering: .relaxed)
            let isLoggedInFull = isFirstChange && loggedRecord?.fields.bytes.count == record.fields.bytes.count
            addResult(&record.fields)
            pendingByteCount.store(isLoggedInFull ? record.fields.bytes.count : 0, ordering: .relaxed)
        }
    }

    /// Whether the pending record in the state has every field that this record has so far.
    package var isPendingInFull: Bool {
        isPendingInState && state.withLock { $0.fields.bytes.count == pendingByteCount.load(ordering: .relaxed) }
    }
}

/// 128 bits, shown as a UUID.
package struct AuditID: Hashable, Codable, Sendable, CustomStringConvertible {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    package init?(_ text: String) {
        let digits = text.filter { $0 != "-" }
        guard digits.count == 32, let number = UInt128(digits, radix: 16) else { return nil }
        self.init(high: UInt64(number >> 64), low: UInt64(truncatingIfNeeded: number))
    }

    package init(_ bytes: UnsafeRawBufferPointer) { self.init(high: bytes.number(at: 0), low: bytes.number(at: 8)) }
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self.init(try reader.take(16)) }

    package static func random() -> AuditID {
        let bits = SecureRandom.identifier()
        return AuditID(high: bits.high, low: bits.low)
    }

    package func write(to bytes: inout some ByteWriter) { bytes.write(UInt128(high) << 64 | UInt128(low)) }

    package var description: String {
        var text = [UInt8](capacity: 36)
        for position in 0..<32 {
            if position >= 8, position <= 20, position.isMultiple(of: 4) { text.append(UInt8(ascii: "-")) }
            let digit = UInt8(truncatingIfNeeded: (position < 16 ? high : low) >> (60 - 4 * (position % 16))) & 0xF
            text.append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
        }
        return String(decoding: text, as: UTF8.self)
    }
}
