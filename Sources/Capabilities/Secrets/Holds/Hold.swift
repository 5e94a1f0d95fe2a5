package import API

/// Says that running programs have been given certain versions of secrets or parameters. One value stands for all
/// processes that are alike.
package struct Hold: Hashable, Codable, Sendable {
    package struct Version: Hashable, Codable, Sendable {
        /// The full ARN of a secret or parameter in this region. The caller may read it now.
        package let arn: String
        /// A version ID, or a parameter's version number. It is the holder's claim, so the version may not exist.
        package let id: String

        package init(arn: String, id: String) {
            self.arn = arn
            self.id = id
        }
    }

    package enum CallerKind: String, Codable, Sendable { case application, person, job }

    /// The ``host`` of the processes that are left once a program's first hosts have been named.
    package static let otherHosts = "(other hosts)"

    /// Printable text that the holder has chosen, like ``program``.
    package var host: String
    package var program: String
    /// The ARN of the holder's user or session.
    package var caller: String
    package var callerKind: CallerKind
    /// Whether the program gets a new value as soon as there is one.
    package var followsAtOnce: Bool
    package var versions: [Version]
    /// The number of processes.
    package var count = 1

    package init(
        host: String, program: String, caller: String, callerKind: CallerKind, followsAtOnce: Bool, versions: [Version]
    ) {
        self.host = host
        self.program = program
        self.caller = caller
        self.callerKind = callerKind
        self.followsAtOnce = followsAtOnce
        self.versions = versions
    }
}

/// The holds of all nodes and accounts.
package struct ClusterHolds: Sendable {
    /// By the ARNs in their versions, and sorted by program and host.
    package let byARN: [String: [Hold]]
    /// False while holds may be missing, because a node has just restarted or vanished, or cannot be asked.
    package let isComplete: Bool

    package init(_ holds: [Hold] = [], isComplete: Bool) {
        var byARN: [String: [Hold]] = [:]
        for hold in holds.sorted(by: { ($0.program, $0.host, $0.caller) < ($1.program, $1.host, $1.caller) }) {
            for arn in Set(hold.versions.map(\.arn)) { byARN[arn, default: []].append(hold) }
        }
        self.byARN = byARN
        self.isComplete = isComplete
    }
}

/// Knows the holds. The module `Holds` supplies it.
package protocol HoldSource: Component {
    /// Asks every node, which takes about a second if one hangs.
    ///
    /// - Parameter maxAge: How old a cached answer may be. Zero for a decision.
    func holds(maxAge: Duration) async -> ClusterHolds
}

extension ReplicatedState {
    /// See ``HoldSource/holds(maxAge:)``. A program without that module accepts no holds.
    package func holds(maxAge: Duration = .zero) async -> ClusterHolds {
        await components(of: (any HoldSource).self).first?.holds(maxAge: maxAge) ?? ClusterHolds(isComplete: true)
    }
}
