internal import NIOCore

/// The header of the PROXY protocol, version 1 or 2, in which a load balancer passes on its client's address. See
/// HAProxy's `proxy-protocol.txt`.
struct ProxyHeader: Equatable {
    struct Invalid: Error {}

    private static let textSignature = Array("PROXY ".utf8)
    private static let binarySignature = Array("\r\n\r\n\0\r\nQUIT\n".utf8)
    private static let textByteCountMax = 107
    private static let mappedIPv4Prefix = [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF]

    /// The client's address; nil if the socket's address applies, as for the balancer's health checks.
    let source: SocketAddress?
    let byteCount: Int

    /// Parses the first bytes of a connection.
    ///
    /// - Returns: Nil if more bytes are needed.
    static func parse(_ input: ByteBuffer) throws(Invalid) -> ProxyHeader? {
        let bytes = input.readableBytesView
        if bytes.starts(with: textSignature) { return try parseText(bytes.prefix(textByteCountMax)) }
        if bytes.starts(with: binarySignature) { return try parseBinary(input) }
        guard textSignature.starts(with: bytes) || binarySignature.starts(with: bytes) else { throw Invalid() }
        return nil
    }

    static func hasSignature(_ input: ByteBuffer) -> Bool {
        [textSignature, binarySignature].contains { input.readableBytesView.starts(with: $0) }
    }

    // MARK: Version 1

    /// Parses `PROXY TCP4|TCP6 SOURCE DESTINATION SOURCE-PORT DESTINATION-PORT`, or `PROXY UNKNOWN` with any rest.
    private static func parseText(_ bytes: ByteBufferView) throws(Invalid) -> ProxyHeader? {
        guard let end = bytes.firstIndex(of: UInt8(ascii: "\n")) else {
            guard bytes.count < textByteCountMax else { throw Invalid() }
            return nil
        }
        let line = bytes[..<(end - 1)]
        guard bytes[end - 1] == UInt8(ascii: "\r") else { throw Invalid() }
        let fields = line.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        if fields[1] == "UNKNOWN" { return ProxyHeader(source: nil, byteCount: line.count + 2) }
        guard fields.count == 6 else { throw Invalid() }
        _ = try address(fields[3], port: fields[5], family: fields[1])
        return ProxyHeader(
            source: try address(fields[2], port: fields[4], family: fields[1]), byteCount: line.count + 2)
    }

    private static func address(_ host: String, port: String, family: String) throws(Invalid) -> SocketAddress {
        // The system's parser would stop at a NUL, and accept a zone.
        guard host.allSatisfy({ $0.isHexDigit || $0 == "." || $0 == ":" }),
            let number = UInt16(port), String(number) == port,
            let parsed = try? SocketAddress(ipAddress: host, port: Int(number))
        else { throw Invalid() }
        switch (family, parsed) {
        case ("TCP4", .v4): return parsed
        // The address follows the family, port and flow label: see ipv6(7).
        case ("TCP6", .v6(let peer)):
            return try address(withUnsafeBytes(of: peer.address) { Array($0[8..<24]) }, port: number)
        default: throw Invalid()
        }
    }

    // MARK: Version 2

    private enum Command: UInt8 {
        case local = 0x20
        case proxy = 0x21
    }

    private enum Transport: UInt8 {
        case unspecified = 0x00
        case tcp4 = 0x11
        case udp4 = 0x12
        case tcp6 = 0x21
        case udp6 = 0x22
        case unixStream = 0x31
        case unixDatagram = 0x32
    }

    private static func parseBinary(_ input: ByteBuffer) throws(Invalid) -> ProxyHeader? {
        var rest = input
        rest.moveReaderIndex(forwardBy: binarySignature.count)
        guard let (command, transport, length) = rest.readMultipleIntegers(as: (UInt8, UInt8, UInt16).self) else {
            return nil
        }
        let byteCount = rest.readerIndex - input.readerIndex + Int(length)
        guard let command = Command(rawValue: command), byteCount <= HTTPLimits.proxyHeaderBytesMax else {
            throw Invalid()
        }
        guard let block = rest.readSlice(length: Int(length)) else { return nil }
        return ProxyHeader(source: command == .local ? nil : try source(in: block, transport), byteCount: byteCount)
    }

    /// - Parameter block: Both addresses, both ports, and extensions, which are skipped.
    private static func source(in block: ByteBuffer, _ transport: UInt8) throws(Invalid) -> SocketAddress? {
        guard let transport = Transport(rawValue: transport) else { throw Invalid() }
        guard transport == .tcp4 || transport == .tcp6 else { return nil }
        let width = transport == .tcp4 ? 4 : 16
        var block = block
        guard let hosts = block.readBytes(length: 2 * width),
            let (port, _) = block.readMultipleIntegers(as: (UInt16, UInt16).self)
        else { throw Invalid() }
        return try address(Array(hosts.prefix(width)), port: port)
    }

    /// Turns an IPv4-mapped address into IPv4, so that a client has one address however the balancer listens.
    private static func address(_ bytes: [UInt8], port: UInt16) throws(Invalid) -> SocketAddress {
        let packed = ByteBuffer(bytes: bytes.starts(with: mappedIPv4Prefix) ? bytes.suffix(4) : bytes[...])
        do { return try SocketAddress(packedIPAddress: packed, port: Int(port)) } catch { throw Invalid() }
    }
}
