package import State

extension RotationQueries {
    /// The accounts that have a secret with an enabled rotation, and so need a runner.
    package func rotatingAccounts() throws -> Set<AccountID> {
        try store.withIndex(RotationGroup.self) { index, _ in
            Set(index.entries.keys.filter { $0.kind == .scheduled || $0.kind == .unscheduled }.map(\.account))
        }
    }
}

extension RunnerRegistry {
    /// An idle runner polls much more often than this.
    private static let activeSecondsMax: Int64 = 120

    /// Whether a runner of the account has recently polled any node.
    package func hasActiveRunner(in account: AccountID) async throws -> Bool {
        try await recentActivity(of: account).sightings.contains { $0.secondsAgo <= Self.activeSecondsMax }
    }
}
