import Crypto
package import Requests

extension ProposalID {
    /// Creates a unique ID from the proposer's time, followed by ten random bytes.
    ///
    /// Proposals from the same time are adjacent in the table of outcomes, so a commit writes few of its pages. RFC
    /// 9562, section 5.7, builds database IDs in the same way.
    package init(at time: Timestamp) {
        let bits = SecureRandom.identifier()
        self.init(high: UInt64(time.millisecondsSince1970) << 16 | bits.high & 0xFFFF, low: bits.low)
    }
}

/// One change of the replicated state. It already contains every random or time-dependent value: IDs, ARN suffixes,
/// ciphertexts, fingerprints and the time.
///
/// Holds ciphertext and metadata, never the plaintext of a value.
package struct Mutation: Equatable, Sendable {
    package var id: ProposalID
    /// The account that owns what the command touches. For a call from another account that a resource policy admits,
    /// this is the resource's account, not the caller's.
    package var account: AccountID
    /// The proposer's wall clock time. Clocks differ, so the times of consecutive mutations need not ascend.
    package var at: Timestamp
    /// The time of the proposer's ``SteadyClock``, if the clocks have jumped. `apply` then prunes nothing by age. Since
    /// ``FeatureLevel/v0_12``.
    package var steadyTime: Timestamp?
    /// The term of the domain key that seals the mutation's log entry. Once that key is retired, the entry has no
    /// effect.
    package var keyTerm: UInt32
    /// The proposer's applied index when it first proposed the mutation; a retry carries the same value. `apply`
    /// refuses a mutation that is more than ``StateLimits/deduplicationEntryCount`` entries past this index, so a retry is
    /// either recognised or refused, however late it arrives. 0 sets no bound, for a log in which nothing is ever
    /// proposed twice.
    package var basis: UInt64
    /// Selects the rules that `apply` follows. The log that accepts the proposal sets it to the highest level that
    /// every member supports.
    package var level: FeatureLevel
    /// The preconditions of the caller's authorization. Nil for the account's root, which may do everything, and for
    /// the cluster's own work.
    package var permit: Permit?
    /// The node that must write the mutation's audit records. Nil if a running node without an audit trail proposed it,
    /// and before release 0.5.
    package var origin: MutationOrigin?
    package var command: Command
    /// The earliest time at which the request may have reached this node, as `MonotonicClock.nanosecondsSinceBoot`. The
    /// proposal's timeout starts then, or if nil, when it is proposed. Not encoded, so `apply` never sees it.
    package var receivedAt: UInt64?

    package init(
        id: ProposalID? = nil, account: AccountID, at: Timestamp, keyTerm: UInt32, basis: UInt64 = 0,
        level: FeatureLevel = .newest,
        permit: Permit? = nil, command: Command
    ) {
        self.id = id ?? ProposalID(at: at)
        self.account = account
        self.at = at
        self.keyTerm = keyTerm
        self.basis = basis
        self.level = level
        self.permit = permit
        self.command = command
    }

    /// The start of a recovery window: ``at``, unless the clocks have jumped backward.
    package var latestTime: Timestamp { max(at, steadyTime ?? at) }

    /// The mutation's time, which a majority of the clocks must confirm. Nil for a command that concludes long-running
    /// work and carries its start time.
    package var timeToConfirm: Timestamp? { command.value.requiresConfirmedTime ? at : nil }
}
