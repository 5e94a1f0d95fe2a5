internal import CommandLine
internal import Operator
internal import RegionLinks

extension NodeContext {
    /// Returns the handler with the steps of the region requests. Those steps take no `NodeContext`, so that the region
    /// simulation can run them.
    ///
    /// - Throws: ``CommandFailure`` before the node serves clients.
    func regionHandler() throws -> RegionHandler {
        guard let handler = try capability(ReplicasCapability.self).listener.handler else {
            throw CommandFailure.notServingYet
        }
        return handler
    }
}
