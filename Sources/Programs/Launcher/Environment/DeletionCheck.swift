internal import AWSClient
internal import AgentConfig
internal import HTTPClient
internal import JSON
internal import SecretReader
internal import Synchronization

/// Tells a deleted secret or parameter from a denied one. A listing silently leaves out both, but only a deletion may
/// take a variable away from a running program.
final class DeletionCheck: Sendable {
    /// What the watch call has reported as deleted. It is the only evidence for a caller whose right depends on a
    /// secret's tags, or who may read parameters only by path.
    private let reportedDeletions = Mutex<Set<ValueReference.Source>>([])

    func record(_ changes: [SecretChange]) {
        reportedDeletions.withLock { deletions in
            for change in changes {
                var source = ValueReference(id: change.name).source
                source.kind = change.kind
                if change.isDeleted { deletions.insert(source) } else { deletions.remove(source) }
            }
        }
    }

    /// Returns the reports so far. Call it before listing, and pass the result to
    /// ``checkSources(of:areAmong:reportedBefore:using:)``.
    var reports: Set<ValueReference.Source> { reportedDeletions.withLock { $0 } }

    /// Throws unless each listed source of `variables` is still listed, or the cluster confirms its deletion.
    func checkSources(
        of variables: SecretVariables?, areAmong listed: Set<ValueReference.Source>,
        reportedBefore earlierReports: Set<ValueReference.Source>, using client: APIClient
    ) async throws(ClientFailure) {
        let missing = (variables?.listedSources ?? [:]).filter { !listed.contains($0.value) }
        // An earlier report is outdated if its source is listed again, and of no use if no variable needs it.
        let reports = reportedDeletions.withLock { deletions in
            deletions.subtract(earlierReports.subtracting(missing.values))
            return deletions
        }
        for (variable, source) in missing.sorted(by: { $0.key < $1.key }) where !reports.contains(source) {
            guard try await Self.isDeleted(source, using: client) else {
                throw ClientFailure(
                    "\(source.displayName) is no longer listed, and the cluster does not confirm that it was deleted; "
                        + "restore it or your access to it, or start 'conclave run' again to go on without \(variable)")
            }
        }
    }

    /// A standby's "not found" is no evidence, since the item may never have reached it.
    private static func isDeleted(_ source: ValueReference.Source, using client: APIClient)
        async throws(ClientFailure) -> Bool
    {
        switch source.kind {
        case .secret:
            let answer = try await client.call("DescribeSecret") { $0.member("SecretId", source.id) }
            return answer.code == "ResourceNotFoundException" && !answer.isFailover
                || answer.json?["DeletedDate"] != nil
        case .parameter:
            let answer = try await client.call("GetParameter", of: ParameterEntry.service) {
                $0.member("Name", source.id)
            }
            return answer.code == "ParameterNotFound" && !answer.isFailover
        }
    }
}
