internal import Glibc

/// An IPv4 or IPv6 address. An IPv4 address equals its IPv4-mapped form (`::ffff:0:0/96`), so that it matches however a
/// socket reports it.
package struct IPAddress: Hashable, Sendable {
    package let bits: UInt128

    package init(bits: UInt128) { self.bits = bits }

    package init(v4 bits: UInt32) { self.bits = 0xFFFF_0000_0000 | UInt128(bits) }

    /// Refuses zones, brackets, and IPv4's leading zeros and short forms, which programs read differently. Does not
    /// allocate.
    package init?(_ text: String) {
        // `inet_pton` would ignore what follows a zero byte.
        guard !text.utf8.contains(0) else { return nil }
        var v4: UInt32 = 0
        var v6: UInt128 = 0
        if inet_pton(AF_INET, text, &v4) == 1 {
            self.init(v4: UInt32(bigEndian: v4))
        } else if inet_pton(AF_INET6, text, &v6) == 1 {
            self.init(bits: UInt128(bigEndian: v6))
        } else {
            return nil
        }
    }

    package var isV4: Bool { bits >> 32 == 0xFFFF }

    /// Whether the address is in 127.0.0.0/8, or is `::1`.
    package var isLoopback: Bool { bits >> 24 == 0xFF_FF7F || bits == 1 }
}

/// A CIDR block or a single address. Stored policies contain these (iam.md section 3.2), so every release must accept
/// the same texts.
package struct IPNetwork: Hashable, Sendable {
    /// The network's first address.
    package let start: IPAddress
    private let hostBitCount: Int

    /// - Parameter text: An address, optionally followed by `/` and a prefix length.
    package init?(_ text: String) {
        let host = text.utf8.prefix { $0 != UInt8(ascii: "/") }
        let isBare = host.endIndex == text.utf8.endIndex
        guard let address = IPAddress(isBare ? text : String(decoding: host, as: UTF8.self)) else { return nil }
        var hostBitCount = 0
        if !isBare {
            let width = host.contains(UInt8(ascii: ":")) ? 128 : 32
            let digits = text.utf8[host.endIndex...].dropFirst()
            guard digits.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }),
                let length = Int(String(decoding: digits, as: UTF8.self)), length <= width
            else { return nil }
            hostBitCount = width - length
        }
        self.hostBitCount = hostBitCount
        start = IPAddress(bits: (address.bits >> hostBitCount) << hostBitCount)
    }

    package var isV4: Bool { start.isV4 }

    /// The prefix length within the network's own address family.
    package var prefixLength: Int { (isV4 ? 32 : 128) - hostBitCount }

    /// No IPv6 network contains IPv4 addresses, not even `::/0`.
    package func contains(_ address: IPAddress) -> Bool {
        isV4 == address.isV4 && (start.bits ^ address.bits) >> hostBitCount == 0
    }
}
