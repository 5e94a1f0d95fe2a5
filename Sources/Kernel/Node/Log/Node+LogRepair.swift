internal import NIOCore
internal import Raft
internal import WriteAheadLog

extension Node {
    /// Verifies the log, and rewrites it if it is damaged (`spec/raft.md` C13 f). Blocks.
    ///
    /// - Parameter isStateVerified: Whether the state may replace older entries.
    /// - Returns: Whether the log was rewritten.
    func repairLog(isStateVerified: Bool) throws -> Bool {
        guard let damagedFile = try findDamagedLogFile() else { return false }
        guard isStateVerified else {
            throw NodeProblem(description: "its file '\(damagedFile)' is damaged, and the state is not verified")
        }
        do {
            let lastDropped = try onLogThread { try $0.prepareRewrite() }
            let firstNeeded = try eventLoop.submit { [self] in
                cutLog(through: lastDropped.raw)
                return LogIndex(firstIndex)
            }.wait()
            try onLogThread { try $0.rewrite(from: firstNeeded) }
        } catch let fault as LogFault {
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

    private func findDamagedLogFile() throws -> String? {
        var verification = LogVerification()
        do {
            while !verification.isFinished {
                verification = try onLogThread { [verification] in try $0.advance(verification) }
            }
        } catch let fault as FileFault {
            throw NodeProblem(
                description: fault == .missing ? "it was moved, deleted or replaced" : "it cannot be read (\(fault))")
        }
        return verification.damagedFile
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
