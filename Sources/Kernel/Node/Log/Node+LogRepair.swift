internal import NIOCore
internal import Raft
internal import WriteAheadLog

extension Node {
    /// Verifies the log, and rewrites it if it is damaged (`spec/raft.md` C13 f). Blocks. Verify the state first, since
    /// it replaces the older entries.
    ///
    /// - Returns: Whether the log was rewritten.
    package func repairLog() throws -> Bool {
        var verification = LogVerification()
        while !verification.isFinished {
            verification = try onLogThread { [verification] in try $0.advance(verification) }
        }
        guard let damagedFile = verification.damagedFile else { return false }
        let firstNeeded = try eventLoop.submit { [self] in
            cutLog(through: commitIndex)
            return LogIndex(firstIndex)
        }.wait()
        do { try onLogThread { try $0.rewrite(from: firstNeeded) } } catch let fault as LogFault {
            let cause =
                switch fault {
                case .noSpace: "the disk has no room for a new one"
                case .unreadable(let index): "entry \(index) is unreadable and still needed"
                case .io(let fault): "no new one can be written (\(fault))"
                case .entryTooLarge: "\(fault)"
                }
            throw NodeProblem(description: "its file '\(damagedFile)' is damaged or missing, and \(cause)")
        }
        return true
    }

    private func onLogThread<Value: Sendable>(
        _ body: @escaping @Sendable (WriteAheadLog<PosixLogDirectory>) throws -> Value
    ) throws -> Value {
        let promise = eventLoop.makePromise(of: Value.self)
        log.schedule { log in
            guard let log else { return promise.fail(NodeProblem(description: "the node is stopping")) }
            promise.completeWith(Result { try body(log) })
        }
        return try promise.futureResult.wait()
    }
}
