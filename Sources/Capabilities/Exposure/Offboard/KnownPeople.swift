internal import CommandLine
package import Operator
internal import SignIn

/// Knows the same people as `conclave access offboard`.
package enum KnownPeople: PersonLookup {
    package static func requireKnown(_ name: String, asking transport: QueryTransport) async throws {
        // If the audit trail has gaps, the node only warns of an unknown name.
        if let doubt = try await transport.findPerson(name).warning { throw CommandFailure(doubt) }
    }
}
