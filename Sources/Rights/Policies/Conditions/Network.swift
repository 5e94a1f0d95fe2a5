/// A CIDR block or a single address, as in an `IpAddress` condition (iam.md section 3.2).
package struct Network: Hashable, Sendable {
    /// IPv4 addresses are stored in IPv4-mapped form (`::ffff:0:0/96`), so that a caller matches however its socket
    /// reports the address.
    private let address: UInt128
    private let prefixBits: Int
    private static let mappedPrefixBits = 96
    private static let addressBits = 128

    /// - Parameter text: An address, optionally followed by `/` and a prefix length. A bare address is parsed without
    ///   allocating.
    package init?(_ text: String) {
        let bytes = text.utf8.span
        var end = bytes.count
        var isV4 = true
        for position in 0..<bytes.count {
            if bytes[position] == UInt8(ascii: "/") { end = min(end, position) }
            if bytes[position] == UInt8(ascii: ":") { isV4 = false }
        }
        let host = bytes.extracting(first: end)
        guard let address = isV4 ? Self.parseIPv4(host).map({ 0xFFFF << 32 | UInt128($0) }) : Self.parseIPv6(host)
        else { return nil }
        var prefixBits = Self.addressBits
        if end < bytes.count {
            let digits = text.utf8.dropFirst(end + 1)
            guard digits.allSatisfy(PolicyASCII.isDigit), let bits = Int(String(decoding: digits, as: UTF8.self)),
                bits <= Self.addressBits
            else {
                return nil
            }
            prefixBits = isV4 ? bits + Self.mappedPrefixBits : bits
            guard prefixBits <= Self.addressBits else { return nil }
        }
        self.prefixBits = prefixBits
        self.address = (address >> (Self.addressBits - prefixBits)) << (Self.addressBits - prefixBits)
    }

    /// Whether this is an IPv4 network. No IPv6 network contains IPv4 addresses, not even `::/0`.
    var isV4: Bool { prefixBits >= Self.mappedPrefixBits && address >> 32 == 0xFFFF }

    /// The prefix length within the network's own address family.
    package var prefixLength: Int { isV4 ? prefixBits - Self.mappedPrefixBits : prefixBits }

    /// Whether `other` is the network's first address.
    package func starts(at other: Network) -> Bool { address == other.address }

    /// - Parameter other: A single address.
    package func contains(_ other: Network) -> Bool {
        isV4 == other.isV4 && (address ^ other.address) >> (Self.addressBits - prefixBits) == 0
    }

    private static func parseIPv4(_ text: Span<UInt8>) -> UInt32? {
        var address: UInt32 = 0
        var byte: UInt32 = 0
        var digitCount: Int = 0
        var dotCount: Int = 0
        for position in 0..<text.count {
            if text[position] == UInt8(ascii: "."), digitCount > 0, dotCount < 3 {
                address = address << 8 | byte
                byte = 0
                digitCount = 0
                dotCount += 1
                continue
            }
            // Reject leading zeros, which some parsers read as octal.
            guard PolicyASCII.isDigit(text[position]), digitCount == 0 || byte > 0 else { return nil }
            byte = byte * 10 + UInt32(text[position] - UInt8(ascii: "0"))
            digitCount += 1
            guard byte <= 0xFF else { return nil }
        }
        return digitCount > 0 && dotCount == 3 ? address << 8 | byte : nil
    }

    private static func parseIPv6(_ text: Span<UInt8>) -> UInt128? {
        /// `currentGroups` accumulates groups. At `::`, the groups so far move to `groupsBeforeGap`.
        var groupsBeforeGap: (bits: UInt128, count: Int)? = nil
        var currentGroups: (bits: UInt128, count: Int) = (0, 0)
        var position = 0
        while position < text.count {
            if text[position] == UInt8(ascii: ":") {
                let isGap = position + 1 < text.count && text[position + 1] == UInt8(ascii: ":")
                guard isGap ? groupsBeforeGap == nil : position > 0 && position + 1 < text.count else { return nil }
                if isGap {
                    groupsBeforeGap = currentGroups
                    currentGroups = (0, 0)
                }
                position += isGap ? 2 : 1
            }
            var end = position
            while end < text.count, text[end] != UInt8(ascii: ":") { end += 1 }
            if end == position { break }
            if end == text.count, let tail = parseIPv4(text.extracting(position..<end)) {
                currentGroups = (currentGroups.bits << 32 | UInt128(tail), currentGroups.count + 2)
            } else {
                guard let group = parseHexGroup(text.extracting(position..<end)) else { return nil }
                currentGroups = (currentGroups.bits << 16 | UInt128(group), currentGroups.count + 1)
            }
            position = end
        }
        guard position == text.count,
            (groupsBeforeGap?.count ?? 0) + currentGroups.count <= (groupsBeforeGap == nil ? 8 : 7)
        else { return nil }
        guard let groupsBeforeGap else { return currentGroups.count == 8 ? currentGroups.bits : nil }
        return (groupsBeforeGap.count == 0 ? 0 : groupsBeforeGap.bits << (16 * (8 - groupsBeforeGap.count)))
            | currentGroups.bits
    }

    private static func parseHexGroup(_ text: Span<UInt8>) -> UInt16? {
        guard 1...4 ~= text.count else { return nil }
        var value: UInt16 = 0
        for position in 0..<text.count {
            let byte = PolicyASCII.lowerCased(text[position])
            guard PolicyASCII.isDigit(byte) || byte &- UInt8(ascii: "a") < 6 else { return nil }
            value =
                value << 4
                | UInt16(PolicyASCII.isDigit(byte) ? byte - UInt8(ascii: "0") : byte - UInt8(ascii: "a") + 10)
        }
        return value
    }
}
