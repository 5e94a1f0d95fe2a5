import Raft
import Requests

/// A simulated client. It runs one operation at a time, retrying each until it gets an answer or gives up.
struct Client {
    /// The current operation's index in ``World/history``; nil between operations.
    var operationIndex: Int?
    /// The number of attempts at the current operation.
    var attemptCount = 0
    /// Attempts that may have been executed, or may still be.
    var openAttemptCount = 0
    /// Invalidates older timers and attempts; only those of the newest generation count.
    var generation = 0
    /// The node that received the last attempt.
    var targetNode: Int?
    /// The last known value of each register, used as the expected value in compare-and-set.
    var knownValues: [UInt64]
    /// Reads and writes that began and completed in the liveness phase.
    var livenessReadCount = 0
    var livenessWriteCount = 0
}

/// One request from a client to a node.
struct Attempt {
    enum Request {
        case read
        case write(RegisterCommand.Action)
    }

    /// Unique within the run.
    let number: UInt64
    let client: Int
    /// The operation's index in ``World/history``.
    let operationIndex: Int
    let key: UInt64
    let request: Request
    let generation: Int
    let node: Int
    /// The ID under which the node proposes this attempt.
    var proposal: ProposalID?
}

/// A node's response to a client, or the connection error that the client sees instead.
struct Answer {
    enum AttemptOutcome {
        case value(UInt64)
        case reply(CommandReply)
        case failure(ProposalFailure)
        /// The process ended before it answered.
        case connectionBroken
        /// The node was not running, so the attempt had no effect.
        case connectionRefused
    }

    let attempt: Attempt
    let outcome: AttemptOutcome
}
