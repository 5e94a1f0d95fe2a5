internal import Access
internal import HTTPServer
internal import NIOCore

/// Counts a call's memory against its caller's share, until the connection takes over the response.
extension Exchange: ResponseOwner {
    /// The memory of a waiting call besides its input: its context, audit record and continuations.
    private static let overheadByteCount = 4_096

    var callerShare: CallerShare? { caller.flatMap { $0.kind == .anonymous ? nil : CallerShare(of: $0) } }

    /// Reserves memory for the input, which a write holds both parsed and encoded.
    ///
    /// - Returns: False if the call must be throttled.
    func reserveMemory(forRequestOf byteCount: Int, in admission: AdmissionControl) -> Bool {
        guard byteCount > MemoryBudget.uncountedByteCountMax || connection.isPipelined else {
            guard admission.memory.isUnderPressure else { return true }
            // A watcher is only checked, since its queue counts it while it waits.
            defer { if endpoint?.cost == .watch { memory = nil } }
            return reserve(MemoryBudget.uncountedByteCountMax, in: admission, limit: .hard)
        }
        // A watcher discards most of its input, and its queue counts the rest.
        let inputByteCount = endpoint?.cost == .watch ? 0 : 2 * byteCount
        return reserve(Self.overheadByteCount + inputByteCount, in: admission, limit: .soft)
    }

    /// Reserves memory for the response instead. That of a write is never refused, since the write has taken effect.
    ///
    /// - Returns: False if the call must be throttled.
    func reserveMemory(forResponse body: ByteBuffer, in admission: AdmissionControl) -> Bool {
        guard body.capacity > memory?.byteCount ?? MemoryBudget.uncountedByteCountMax else { return true }
        return reserve(body.capacity, in: admission, limit: endpoint?.isRead == true ? .soft : .unlimited)
    }

    private func reserve(_ byteCount: Int, in admission: AdmissionControl, limit: MemoryBudget.Limit) -> Bool {
        let share = callerShare ?? .anonymous(from: remoteAddress?.addressText)
        memory = admission.memory.reserve(byteCount, for: share, limit: limit)
        return memory != nil
    }
}
