import Glibc

/// A loopback port that the kernel assigns to no other test or process while this object lives.
///
/// The port refuses connections, unless a listener binds it by number with `SO_REUSEADDR`.
final class ReservedPort: Sendable {
    struct BindFailure: Error { let errno: CInt }

    let number: Int
    private let descriptor: CInt

    init() throws(BindFailure) {
        let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw BindFailure(errno: errno) }
        var reuseAddress: CInt = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuseAddress, socklen_t(MemoryLayout<CInt>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0
            }
        }
        guard isBound else {
            let failure = BindFailure(errno: errno)
            close(descriptor)
            throw failure
        }
        number = Int(UInt16(bigEndian: address.sin_port))
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }
}
