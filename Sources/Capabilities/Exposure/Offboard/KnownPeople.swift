internal import CommandLine
package import Operator
internal import SignIn

/// Knows the people whom `conclave access offboard` finds, also by a name that is shared or not verified.
package enum KnownPeople: PersonLookup {
    package static func requireKnown(_ name: String, asking transport: QueryTransport) async throws {
        do {
            // If the audit trail has gaps, the node only warns of an unknown name.
            if let doubt = try await transport.findPerson(name).warning { throw CommandFailure(doubt) }
        } catch {
            guard "\(error)".contains(PersonCandidates.choiceAdvice) else { throw error }
        }
    }
}
