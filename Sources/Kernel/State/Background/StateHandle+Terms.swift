package import Crypto
internal import Requests

/// Another command has changed the stored terms with which a repeated command merged its own.
package struct TermsChanged: Error, CustomStringConvertible {
    package var description: String { "other commands are changing the same settings; run this one again" }
}

/// Lets a repeated command keep the terms that it does not name, without undoing a change that is made meanwhile.
extension StateHandle {
    private static let mergeAttemptsMax = 10

    /// Runs `merge` on the latest state, and again if it throws ``TermsChanged``.
    package func merging<Result>(_ merge: () async throws -> Result) async throws -> Result {
        for _ in 1..<Self.mergeAttemptsMax {
            try await catchUpUnlessStalled()
            do { return try await merge() } catch is TermsChanged {}
        }
        try await catchUpUnlessStalled()
        return try await merge()
    }

    /// Proposes a command that applies only if the stored terms are still those that it was merged with. Until an
    /// upgrade to 0.14.0 is finished, it applies in any case.
    ///
    /// - Parameter terms: The encoded terms, as the command passes them to ``Transition/fingerprint(ofTerms:)``.
    /// - Throws: ``TermsChanged``, or `ProposalFailure`.
    package func proposeAndWait(_ command: Command, mergedWith terms: [UInt8]?, at time: Timestamp? = nil) async throws
        -> Outcome
    {
        var mutation = mutation(command, at: time)
        if try store.level() >= .v0_14 {
            mutation.permit = Permit(accountRevisions: [], resourceFingerprint: Digest(terms: terms))
        }
        let outcome = try await submit(mutation)
        await waitUntilVisible()
        guard outcome != .failed(.accessChanged) else { throw TermsChanged() }
        return outcome
    }
}

extension Transition {
    /// The ``StateCommand/resourceFingerprint(in:_:)`` of a command that replaces these terms.
    ///
    /// - Parameter terms: Nil if none are stored.
    package func fingerprint(ofTerms terms: [UInt8]?) -> Digest? {
        mutation.level >= .v0_14 ? Digest(terms: terms) : nil
    }
}

extension Digest {
    fileprivate init(terms: [UInt8]?) {
        let bytes = terms ?? []
        self = SHA256.hash(bytes.span.bytes)
    }
}
