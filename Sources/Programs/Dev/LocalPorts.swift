internal import CommandLine
internal import Glibc
internal import Synchronization

/// Allocates TCP ports on 127.0.0.1 for nodes that are stopped and restarted.
///
/// All ports are below the ephemeral range (32768 and up), so that a port stays free while its node is down.
struct LocalPorts {
    /// The ports that this process has reserved.
    private static let reserved = Mutex<Set<Int>>([])

    /// Ports that belong to nodes, whether they run or not.
    private var assignedPorts: Set<Int>

    init(assignedPorts: Set<Int>) { self.assignedPorts = assignedPorts }

    /// - Returns: The lowest port from `firstPort` upwards that is free and not assigned to a node.
    mutating func take(from firstPort: Int) throws(CommandFailure) -> Int {
        guard let port = (firstPort..<32_768).first(where: { !assignedPorts.contains($0) && Self.reserve($0) }) else {
            throw CommandFailure("no port of 127.0.0.1 from \(firstPort) to 32767 is free")
        }
        assignedPorts.insert(port)
        return port
    }

    /// Keeps every other `conclave dev` from choosing `port` until this process ends, since a node binds its port only
    /// later.
    ///
    /// - Returns: Whether a node of this process can listen there now.
    static func reserve(_ port: Int) -> Bool {
        reserved.withLock { reserved in
            if reserved.contains(port) { return isFree(port) }
            guard let lock = lock(port) else { return false }
            guard isFree(port) else {
                close(lock)
                return false
            }
            reserved.insert(port)
            return true
        }
    }

    /// The lock is an abstract socket: like the port, it belongs to the network namespace, and it is released when its
    /// process exits (unix(7)).
    private static func lock(_ port: Int) -> CInt? {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\0conclave-dev-port-\(port)".utf8) }
        return boundSocket(AF_UNIX, address)
    }

    private static func isFree(_ port: Int) -> Bool {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        guard let probe = boundSocket(AF_INET, address) else { return false }
        close(probe)
        return true
    }

    private static func boundSocket(_ family: CInt, _ address: some BitwiseCopyable) -> CInt? {
        let descriptor = socket(family, CInt(SOCK_STREAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        // Set SO_REUSEADDR as servers do, since closed connections hold a port for a minute.
        var reuseAddress: CInt = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuseAddress, socklen_t(MemoryLayout<CInt>.size))
        let status = withUnsafeBytes(of: address) {
            bind(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
        }
        guard status == 0 else {
            close(descriptor)
            return nil
        }
        return descriptor
    }
}
