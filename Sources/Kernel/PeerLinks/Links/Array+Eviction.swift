import NIOCore
import Telemetry

extension Array {
    /// Removes the oldest connection of the address that has most, and records the drop. The caller closes it.
    ///
    /// - Precondition: The array is ordered oldest first.
    mutating func evictConnection(for reason: DroppedConnections.Reason, channel: (Element) -> any Channel) -> Element?
    {
        let addresses = map { channel($0).remoteAddress?.ipAddress }
        let counts = Dictionary(addresses.map { ($0, 1) }, uniquingKeysWith: +)
        let largestCount = counts.values.max()
        guard let index = addresses.firstIndex(where: { counts[$0] == largestCount }) else { return nil }
        DroppedConnections.shared.record(.peer, reason, from: addresses[index])
        return remove(at: index)
    }
}
