internal import Encodings
internal import NIOCore
internal import Synchronization

/// Remembers which addresses of a name have failed, so that this process's next connection prefers the others. NIO
/// moves on by itself only if an address accepts no connection. Thread-safe.
enum FailedAddresses {
    /// How long a failure counts. After that, the resolver's order applies again.
    private static let retention = TimeAmount.minutes(5)

    private struct Name: Hashable {
        let host: String
        let port: Int
    }

    /// When each address last failed, or the distant past. Has only the names with several addresses.
    private static let failureTimes = Mutex<[Name: [SocketAddress: NIODeadline]]>([:])

    /// Records the result of a lookup, and returns it with the addresses that failed at the end, oldest failure first.
    static func order(_ addresses: [SocketAddress], of host: String, port: Int) -> [(
        address: SocketAddress, failedAt: NIODeadline
    )] {
        let name = Name(host: host, port: port)
        let now = NIODeadline.now()
        return failureTimes.withLock { failureTimes in
            let recent = failureTimes[name, default: [:]].filter { $0.value + retention > now }
            let entries = addresses.map { (address: $0, failedAt: recent[$0] ?? .distantPast) }
            failureTimes[name] = addresses.count > 1 ? Dictionary(entries.map { ($0, $1) }) { first, _ in first } : nil
            return entries.sorted { $0.failedAt < $1.failedAt }
        }
    }

    static func record(_ address: SocketAddress?, of host: String, port: UInt16) {
        guard let address else { return }
        let name = Name(host: host, port: Int(port))
        failureTimes.withLock { if $0[name]?[address] != nil { $0[name]?[address] = .now() } }
    }

    fileprivate static func times(of host: String, port: UInt16) -> [NIODeadline] {
        failureTimes.withLock { Array($0[Name(host: host, port: Int(port)), default: [:]].values) }
    }
}

extension APIEndpoint {
    /// Runs `attempt` until it succeeds, or each address of the name that accepts connections has failed it.
    ///
    /// - Parameter attempt: After a failure, it must use a new connection.
    package func tryEachAddress<Answer>(_ attempt: () async throws(ClientFailure) -> Answer) async throws(ClientFailure)
        -> Answer
    {
        let start = NIODeadline.now()
        var failedCount = 0
        var earlierFailure: ClientFailure?
        while true {
            do throws(ClientFailure) { return try await attempt() } catch {
                let failure = error.following(earlierFailure)
                let times = FailedAddresses.times(of: address.host, port: address.port)
                let earlierCount = exchange(&failedCount, with: times.count { $0 >= start })
                guard error.isRetryable, !Task.isCancelled, failedCount > earlierCount, failedCount < times.count
                else { throw failure }
                earlierFailure = failure
            }
        }
    }
}
