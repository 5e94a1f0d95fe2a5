package import AuditRecords
package import AuditTrail
package import NIOCore
internal import NIOPosix
internal import Node
internal import State
internal import Telemetry

extension Trail {
    /// Appends an audit record, with the current time, for something that the node does on its own.
    @discardableResult
    package func recordEvent(_ fields: AuditFields) -> EventLoopFuture<Bool> {
        append(
            AuditRecord(fields, at: WallClock.now.millisecondsSince1970),
            on: MultiThreadedEventLoopGroup.singleton.any())
    }
}
