internal import BufferPool
internal import Encodings
internal import NIOCore
internal import TLS
internal import Telemetry

/// The way out: answers to bytes, and the end of the connection.
extension HTTPConnectionHandler {
    /// Room for several answers in one buffer, used while more requests of the same read are being answered.
    private static let coalescedByteCount = 16_384
    /// How many answers in a row, and how many bytes in all, go out to a peer that took the last one at once, before the next is followed again.
    /// To follow each costs as much as to write it. A peer that stops taking answers among these is met by the time-out for idle ones.
    private static let unfollowedFlushCountMax = 16
    private static let unfollowedByteCountMax = 16_384

    /// Writes an answer whose turn it is. Nothing is sent before ``flush()``.
    func write(_ answer: HTTPResponse, for slot: Slot) {
        guard phase < .flushing else {
            answer.wipe()
            return
        }
        var response = answer
        if !HTTPResponseEncoder.isWellFormed(response) {
            response.wipe()
            response = responder.response(to: .internalFailure)
        }
        // SDKs retry on the same connection, which would keep them on a server that cannot serve.
        let closes =
            slot.closes || answer.closesConnection || (answer.status >= 500 && !hasLaterRequest && !responder.isHealthy)
            || ((isDraining || isRetiring || connection.isOverLimit) && slots.isEmpty)
        if closes, connection.isOverLimit { recordDrop(for: .connectionLimit) }
        append(HTTPResponseEncoder.byteCountMax(of: response)) { output in
            encoder.encode(response, id: slot.id, closes: closes, isHead: slot.isHead, into: output)
        }
        outputOwner = response.owner
        response.wipe()
        if response.holdsSecrets { response.body.recycle() }
        if closes { endAfterThisAnswer() }
        if unflushedByteCount >= Self.unflushedByteCountMax { flush() }
    }

    /// Whether a client that pipelines has sent another request after the one that is being answered.
    private var hasLaterRequest: Bool { !slots.isEmpty || (isParsing ? isMoreOutputLikely : !input.isEmpty) }

    func writeInterim(_ text: StaticString) {
        append(text.utf8CodeUnitCount) { output in
            var cursor = ByteCursor(output)
            cursor.append(text)
            return cursor.count
        }
    }

    /// The answer told the peer that it is the last: what it asked after it is not answered.
    private func endAfterThisAnswer() {
        phase = .lastAnswers
        for slot in slots { slot.response?.wipe() }
        firstSlotNumber += UInt64(slots.count)
        slots.removeAll()
    }

    /// Lets `body` write up to `byteCount` bytes. Buffers have their size from the start: one that grew would leave its bytes behind.
    private func append(_ byteCount: Int, _ body: (UnsafeMutableRawBufferPointer) -> Int) {
        guard let context else { return }
        var output: ByteBuffer
        if let pending = pendingOutput.take() {
            if pending.writableBytes >= byteCount {
                output = pending
            } else {
                context.write(wrapOutboundOut(pending), promise: nil)
                output = context.channel.allocator.pooledBuffer(capacity: max(byteCount, isMoreOutputLikely ? Self.coalescedByteCount : 0))
            }
        } else {
            output = context.channel.allocator.pooledBuffer(capacity: max(byteCount, isMoreOutputLikely ? Self.coalescedByteCount : 0))
        }
        unflushedByteCount += output.writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount, body)
        pendingOutput = output
    }

    /// Sends everything that was written.
    func flush() {
        guard let output = pendingOutput.take() else { return }
        let byteCount = exchange(&unflushedByteCount, with: 0)
        let owner = outputOwner.take()
        let isFollowed =
            !isPeerPrompt || outstandingFlushCount > 0 || phase != .open || unfollowedByteCount + byteCount > Self.unfollowedByteCountMax
            || unfollowedFlushCount == Self.unfollowedFlushCountMax
        if isFollowed {
            follow(output, byteCount: byteCount, owner: owner)
        } else {
            unfollowedFlushCount += 1
            unfollowedByteCount += byteCount
            context?.writeAndFlush(wrapOutboundOut(output), promise: nil)
        }
    }

    /// Sends `output`, and learns when the peer has taken it and everything before it.
    ///
    /// - Parameter byteCount: All that was written since the last flush.
    private func follow(_ output: ByteBuffer, byteCount: Int, owner: (any ResponseOwner)? = nil) {
        guard let context else { return }
        outstandingFlushCount += 1
        unfollowedFlushCount = 0
        unfollowedByteCount = 0
        isPeerPrompt = false
        isFlushing = true
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { self.flushed($0) }
        context.writeAndFlush(wrapOutboundOut(output), promise: promise)
        isFlushing = false
        guard outstandingFlushCount > 0, phase < .closed else { return }
        if writeProgress == nil { restartWriteTimeout() }
        // The capacity of the channel's buffer is the next power of two.
        let memory = reserveOrClose(1 << (Int.bitWidth - byteCount.leadingZeroBitCount), for: owner)
        promise.futureResult.whenComplete { _ in withExtendedLifetime(memory) {} }
    }

    private func flushed(_ result: Result<Void, any Error>) {
        outstandingFlushCount -= 1
        isPeerPrompt = isFlushing
        guard phase < .closed else { return }
        if case .failure = result { return close() }
        if outstandingFlushCount == 0 { writeProgress = nil } else { restartWriteTimeout() }
        releaseAnonymousOutputIfSent()
        if phase == .flushing, outstandingFlushCount == 0 { closeOutput() }
        updateDeadline()
    }

    /// Ends the connection once the peer has taken everything.
    func finish() {
        guard phase < .flushing else { return }
        phase = .flushing
        upload = nil
        if !isParsing { input.removeAll() }
        flush()
        if isDraining { connection.markDrained() }
        if unfollowedFlushCount > 0 { follow(ByteBuffer(), byteCount: 0) }
        if phase == .flushing, outstandingFlushCount == 0 { closeOutput() }
        updateDeadline()
    }

    /// Says goodbye behind everything written, and closes as soon as the peer has done so, too.
    private func closeOutput() {
        guard let context else { return close() }
        phase = .lingering
        let promise = context.eventLoop.makePromise(of: Void.self)
        promise.futureResult.assumeIsolated().whenComplete { result in
            self.isOutputEnded = true
            if case .success = result, !self.isInputEnded { return }
            self.close()
        }
        context.close(mode: .output, promise: promise)
        if isReadSuppressed, phase == .lingering {
            isReadSuppressed = false
            context.read()
        }
    }

    /// Closes at once; answers that the peer has not taken are lost.
    func close() {
        guard phase < .closed else { return }
        release()
        context?.close(promise: nil)
    }
}
