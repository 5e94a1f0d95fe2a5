package import CommandLine

/// A capability whose settings are read. It carries the result of each startup step to the next, so that the node's
/// process needs to know none of their types.
package struct ConfiguredCapability: Sendable {
    package typealias Start = @Sendable (NodeContext) async -> any Capability

    /// Runs the capability's early start, and returns the last step.
    package let startEarly: @Sendable (inout StartingNode) throws -> Start

    package init<Kind: Capability>(_ kind: Kind.Type, from source: SettingsSource, _ shared: inout SharedSettings)
        throws(CommandFailure)
    {
        let settings = try Kind.readSettings(from: source, &shared)
        startEarly = { startingNode in
            let early = try Kind.startEarly(settings, on: &startingNode)
            return { await Kind(on: $0, early: early) }
        }
    }
}
