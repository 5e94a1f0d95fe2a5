internal import Raft

/// A node's role in a status report. Not an enum, so that a value from another release decodes and is passed on.
package struct NodeRole: RawRepresentable, Codable, Equatable, Sendable {
    package let rawValue: String

    package init(rawValue: String) { self.rawValue = rawValue }
    init(_ role: Role) { rawValue = "\(role)" }

    package static let follower = Self(Role.follower)
    package static let candidate = Self(Role.candidate)
    package static let leader = Self(Role.leader)
    package static let learner = Self(Role.learner)
    package static let recovering = Self(Role.recovering)
    package static let retired = Self(Role.retired)
    /// The node's state is damaged, and the node runs only to repair it.
    package static let damaged = Self(rawValue: "damaged")
    /// The node has not responded for several seconds. No node reports this of itself.
    package static let unreachable = Self(rawValue: "unreachable")
}
