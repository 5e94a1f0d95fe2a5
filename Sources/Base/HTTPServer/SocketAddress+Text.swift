internal import NIOCore

extension SocketAddress {
    /// A faster equivalent of `ipAddress`, which costs 1% of a read request because the C library formats it with
    /// `sprintf`.
    package var addressText: String? {
        guard case .v4(let peer) = self else { return ipAddress }
        // The address follows the family and the port; see ip(7).
        let address = withUnsafeBytes(of: peer.address) {
            UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
        }
        return String(unsafeUninitializedCapacity: 15) { text in
            var count = 0
            func add(_ byte: UInt8) {
                text[count] = byte
                count += 1
            }
            for shift in stride(from: 24, through: 0, by: -8) {
                let number = UInt8(truncatingIfNeeded: address >> shift)
                if number >= 100 { add(UInt8(ascii: "0") + number / 100) }
                if number >= 10 { add(UInt8(ascii: "0") + number / 10 % 10) }
                add(UInt8(ascii: "0") + number % 10)
                if shift > 0 { add(UInt8(ascii: ".")) }
            }
            return count
        }
    }
}
