internal import BufferPool
internal import Crypto
internal import NIOCore
internal import TLS
internal import Telemetry

/// The way in: bytes to requests to answers.
extension HTTPConnectionHandler {
    /// Whether another request may be taken: the peer takes its answers, does not have too many of them to come, and is not slowed down.
    var hasRoom: Bool {
        slots.count < (connection.isPipelinePaused ? 1 : configuration.inFlightMax) && brake == nil && pacing != .waiting
            && (context?.channel.isWritable ?? false)
    }

    /// Whether more bytes may be read from the channel.
    var wantsBytes: Bool {
        switch phase {
        // A paused pipeline reads until a request waits, so that clients that do not pipeline cost no change of the poll set.
        case .open: hasRoom || connection.isPipelinePaused && input.isEmpty && upload == nil
        case .lingering: true
        case .lastAnswers, .flushing, .closed: false
        }
    }

    /// Takes bytes from the channel. Where they hold whole requests, those are parsed and answered where they lie.
    func receive(_ buffer: ByteBuffer) {
        arrivals?.heartbeat(reader: self)
        backlog.receivedByteCount += buffer.readableBytes
        defer { if !input.isEmpty || buffer.readableBytes >= Self.largeReadByteCountMin { watchBacklog() } }
        // The buffer is ours alone (see the type), so changing what lies behind a pointer for reading surprises nobody.
        buffer.withUnsafeReadableBytes { readable in
            let bytes = UnsafeMutableRawBufferPointer(mutating: readable)
            defer { wipe(bytes) }
            switch phase {
            case .open where !isParsing:
                if input.isEmpty {
                    let consumed = parse(bytes)
                    keep(UnsafeRawBufferPointer(rebasing: bytes[consumed...]))
                } else {
                    keep(readable)
                    parseInput()
                }
            case .lingering:
                discardedByteCount += bytes.count
                if discardedByteCount > Self.lingerByteCountMax { close() }
            // Bytes from inside the answer to earlier ones would be out of order. No handler below sends any.
            case .open: close()
            case .lastAnswers, .flushing, .closed: break
            }
        }
        // Without TLS, the channel reuses the buffer itself.
        guard isSecured else { return }
        buffer.wipe()
        buffer.recycle()
    }

    /// Copies bytes that wait for the rest of their request, or for room. A server without memory for them says so.
    private func keep(_ bytes: UnsafeRawBufferPointer) {
        guard phase == .open, !input.append(bytes, expected: parser.byteCountExpected) else { return }
        refuseAsOverloaded()
    }

    func refuseAsOverloaded() {
        input.removeAll()
        upload = nil
        if phase == .open { refuse(.overloaded) }
    }

    /// Answers in place of the responder, and takes no further request.
    private func refuse(_ failure: HTTPFailure) {
        phase = .lastAnswers
        enqueue(Slot(id: ids.next(), closes: true, isHead: false), .now(responder.response(to: failure)))
    }

    /// Goes on with bytes that were left because there was no room, or with a request that was not complete.
    func parseInput() {
        guard phase == .open, !isParsing, !input.isEmpty else { return }
        let consumed = parse(input.bytes)
        if phase == .open { input.consume(consumed) } else { input.removeAll() }
    }

    /// Takes as many requests from `bytes` as there is room for.
    ///
    /// Nothing may free the memory of `bytes` meanwhile, which may be the input's: ``release()`` leaves it alone while `isParsing`.
    ///
    /// - Returns: Number of bytes that are used up.
    private func parse(_ bytes: UnsafeMutableRawBufferPointer) -> Int {
        isParsing = true
        defer {
            isParsing = false
            isMoreOutputLikely = false
        }
        var consumed = 0
        while phase == .open, consumed < bytes.count, hasRoom {
            let rest = UnsafeMutableRawBufferPointer(rebasing: bytes[consumed...])
            if let upload {
                // A reserved upload does not wait, since its waiting bytes could be evicted from the input buffer.
                let isComplete = rest.count >= upload.body.missingByteCount
                if upload.body.reservation == nil, waitsForPacer(byteCount: upload.body.byteCount, isComplete: isComplete) { break }
                consumed += upload.body.append(UnsafeRawBufferPointer(rest))
                if upload.body.isComplete {
                    recordArrival(followingByteCount: bytes.count - consumed)
                    paced(byteCount: upload.body.byteCount) { finishUpload(upload) }
                }
                continue
            }
            switch parser.advance(over: rest, takesUpload: { responder.takesUpload(at: $0) }) {
            case .incomplete:
                sendContinueIfDue()
                guard let byteCount = parser.uploadByteCount else {
                    waitsForPacer(byteCount: parser.byteCountExpected ?? parser.position, isComplete: false)
                    return consumed
                }
                beginUpload(head: UnsafeRawBufferPointer(rebasing: rest[..<parser.position]), bodyByteCount: byteCount)
                consumed += parser.position
            case .complete(let byteCount):
                if waitsForPacer(byteCount: byteCount, isComplete: true) { return consumed }
                isMoreOutputLikely = byteCount < rest.count
                recordArrival(followingByteCount: rest.count - byteCount)
                guard !isRequestAbandoned else {
                    recordDrop(for: .clientLeft)
                    refuse(.overloaded)
                    return consumed
                }
                paced(byteCount: byteCount) { answer(UnsafeMutableRawBufferPointer(rebasing: rest[..<byteCount])) }
                consumed += byteCount
            case .refused(let refusal): refuse(.refused(refusal))
            }
        }
        return consumed
    }

    /// Lets the responder answer one complete request, and wipes the request.
    private func answer(_ bytes: UnsafeMutableRawBufferPointer) {
        let request = HTTPRequest(
            id: ids.next(), layout: parser.layout, isKeepAlive: parser.isKeepAlive, remoteAddress: remoteAddress, client: client,
            connection: connection, bytes: UnsafeRawBufferPointer(bytes))
        answer(request, thenWiping: bytes)
    }

    /// Hands a request to the responder, and makes ready for the next one.
    func answer(_ request: consuming HTTPRequest, thenWiping bytes: UnsafeMutableRawBufferPointer? = nil) {
        guard let context else { return }
        if requestCount == 0 { handshakeCompleted.take()?() }
        requestCount += 1
        connection.isPipelined = !slots.isEmpty
        connection.isPipelinePaused = false
        connection.acceptsHeartbeats = parser.acceptsHeartbeats
        let slot = Slot(id: request.id, closes: !request.isKeepAlive || backlog.isStuckAfterStall, isHead: request.methodIs("HEAD"))
        if slot.closes { phase = .lastAnswers }
        let answer = responder.respond(to: request, on: context.eventLoop)
        if let bytes { wipe(bytes) }
        enqueue(slot, answer)
        // Ends the request's reference to the parser's fields, which are reused.
        _ = consume request
        parser.reset()
        isContinueSent = false
    }

    /// Counts requests of strangers in a row. Beyond the limit each is answered with a throttling, and the connection rests for a while:
    /// guessing costs the guesser time and us next to nothing (threat model N16).
    private func slowed(_ response: HTTPResponse, of id: RequestID) -> HTTPResponse {
        guard response.isUnauthenticated else {
            // A refusal tells nothing of whom it was for: some are given before anybody is known.
            if response.status < 400 { strangersInARow = 0 }
            return response
        }
        strangersInARow += 1
        guard strangersInARow > configuration.strangersInARowMax, let context else { return response }
        response.wipe()
        if brake == nil {
            brake = context.eventLoop.assumeIsolated().scheduleTask(in: configuration.strangerRest) {
                self.brake = nil
                self.resume()
            }
        }
        return responder.response(to: .throttled(inPlaceOf: response, id: id))
    }

    /// Writes an answer that is ready and whose turn it is; else keeps its place.
    private func enqueue(_ slot: Slot, _ answer: PendingResponse) {
        switch answer {
        case .now(let response):
            connection.currentCall = nil
            let response = slowed(response, of: slot.id)
            if slots.isEmpty {
                write(response, for: slot)
            } else if let memory = reserveOrClose(response.body.capacity, for: response.owner) {
                slots.append(Slot(id: slot.id, closes: slot.closes, isHead: slot.isHead, response: response, memory: memory))
            } else {
                response.wipe()
            }
        case .later, .after, .resumeAfter, .resumeAfterEvent: deliver(answer, to: keepPlace(slot))
        }
    }

    func deliver(_ answer: PendingResponse, to number: UInt64) {
        switch answer {
        case .now(let response): complete(number, with: .success(response))
        case .later(let future):
            guard let context else { return future.whenSuccess { $0.wipe() } }
            future.hop(to: context.eventLoop).assumeIsolated().whenComplete { self.complete(number, with: $0) }
        case .after(let event, _): waitingResponses.add(answer, of: self, slotNumber: number, until: event)
        case .resumeAfter(let event, _): waitingResponses.add(answer, of: self, slotNumber: number, until: event)
        case .resumeAfterEvent(let event, let next):
            let handler = NIOLoopBound(self, eventLoop: event.eventLoop)
            event.whenComplete { handler.value.deliver(next(), to: number) }
        }
    }

    /// - Returns: The number of the place.
    private func keepPlace(_ slot: Slot) -> UInt64 {
        slots.append(
            Slot(id: slot.id, closes: slot.closes, isHead: slot.isHead, call: connection.currentCall.take(), handledAt: connection.handledAt))
        return firstSlotNumber + UInt64(slots.count - 1)
    }

    /// Takes an answer that was promised. The connection may be gone by now.
    private func complete(_ number: UInt64, with result: Result<HTTPResponse, any Error>) {
        arrivals?.heartbeat()
        let response =
            switch result {
            case .success(let response): response
            case .failure: responder.response(to: .internalFailure)
            }
        guard number >= firstSlotNumber, number - firstSlotNumber < UInt64(slots.count) else {
            if abandonedCall?.number == number { abandonedCall = nil }
            response.wipe()
            return
        }
        let position = slots.index(slots.startIndex, offsetBy: Int(number - firstSlotNumber))
        slots[position].response = slowed(response, of: slots[position].id)
        if number > firstSlotNumber {
            guard let memory = reserveOrClose(response.body.capacity, for: response.owner) else { return }
            slots[position].memory = memory
        }
        while let slot = slots.first, let response = slot.response {
            slots.removeFirst()
            firstSlotNumber += 1
            write(response, for: slot)
        }
        resume()
    }

    /// Asks for the body of a request whose client waits to be asked, once all earlier answers are out.
    private func sendContinueIfDue() {
        guard phase == .open, parser.awaitsContinue, !isContinueSent, slots.isEmpty else { return }
        isContinueSent = true
        writeInterim(HTTPResponseEncoder.interimContinue)
    }

    /// See ``ClientConnection/sendHeartbeat()``.
    func sendHeartbeat() -> Bool {
        guard connection.acceptsHeartbeats, phase == .open, slots.count == 1, !isParsing, !isRetiring, outstandingFlushCount == 0 else { return false }
        writeInterim(HTTPResponseEncoder.interimProcessing)
        settle()
        return true
    }

    /// Goes on where there was no room before.
    func resume() {
        guard !isParsing else { return }
        parseInput()
        sendContinueIfDue()
        settle()
        if isReadSuppressed, wantsBytes {
            isReadSuppressed = false
            context?.read()
        }
    }

    /// Hands over what was written, and ends the connection when nothing is left to do on it.
    func settle() {
        guard !isParsing else { return }
        clearBacklogIfHandled()
        flush()
        releaseAnonymousOutputIfSent()
        switch phase {
        case .open:
            // After the peer's end of stream, what cannot be parsed now never will be. While draining, a request that has begun is finished.
            let isOver = isInputEnded ? hasRoom : isDraining && input.isEmpty && upload == nil
            if slots.isEmpty, isOver { finish() }
        case .lastAnswers:
            if slots.isEmpty { finish() }
        case .flushing, .lingering, .closed: break
        }
        updateDeadline()
    }

    /// Forgets everything that waits. Answers that come later find no place and are wiped.
    func release() {
        phase = .closed
        connection.handler = nil
        arrivals?.remove(self)
        timer?.cancel()
        timer = nil
        brake?.cancel()
        brake = nil
        anonymousOutput.release()
        reserveForAbandonedCall()
        for slot in slots { slot.response?.wipe() }
        firstSlotNumber += UInt64(slots.count)
        slots.removeAll()
        pendingOutput?.wipe()
        pendingOutput = nil
        upload = nil
        if !isParsing { input.removeAll() }
        client.markDisconnected()
    }
}
