import NIOCore
import NIOEmbedded
import Testing

@testable import HTTPServer

@Suite struct ProxyHeaderTests {
    private static func text(_ fields: String) -> [UInt8] { Array("PROXY \(fields)\r\n".utf8) }

    private static func binary(_ command: UInt8, _ transport: UInt8, _ parts: [UInt8]...) -> [UInt8] {
        let block = Array(parts.joined())
        let fields: [UInt8] = [command, transport, UInt8(block.count / 256), UInt8(block.count % 256)]
        return Array("\r\n\r\n\0\r\nQUIT\n".utf8) + fields + block
    }

    private static func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }

    private static let ports: [UInt8] = [1, 2, 1, 187]
    private static let tcp4: [UInt8] = [192, 0, 2, 1, 192, 0, 2, 2] + ports

    private static let valid: [([UInt8], String?)] = [
        (text("TCP4 192.0.2.1 192.0.2.2 258 443"), "192.0.2.1"),
        (text("TCP6 2001:DB8::1 ::1 258 443"), "2001:db8::1"),
        (text("TCP6 ::ffff:192.0.2.1 ::1 258 443"), "192.0.2.1"),
        (text("UNKNOWN"), nil),
        (text("UNKNOWN " + String(repeating: "f", count: 91)), nil),
        (binary(0x21, 0x11, tcp4), "192.0.2.1"),
        (binary(0x21, 0x11, tcp4, zeros(HTTPLimits.proxyHeaderBytesMax - 28)), "192.0.2.1"),
        (binary(0x21, 0x21, [0xFD], zeros(14), [1], zeros(16), ports), "fd00::1"),
        (binary(0x21, 0x21, zeros(10), [255, 255, 192, 0, 2, 1], zeros(16), ports), "192.0.2.1"),
        (binary(0x20, 0x00), nil),
        (binary(0x20, 0x11, tcp4), nil),
        (binary(0x21, 0x00), nil),
        (binary(0x21, 0x31, zeros(216)), nil),
    ]

    private static let invalid: [[UInt8]] = [
        [0x16], Array("POST".utf8), Array("PROXY \n".utf8), Array("PROXY UNKNOWN\n".utf8), text(""),
        text("UNKNOWN " + String(repeating: "f", count: 92)),
        text("TCP4 192.0.2.1 192.0.2.2 1"), text("TCP4 192.0.2.1 192.0.2.2 1 2 "),
        text("TCP4 192.0.2.01 192.0.2.2 1 2"), text("TCP4 192.0.2.1\0x 192.0.2.2 1 2"), text("TCP4  192.0.2.2 1 2"),
        text("TCP4 ::1 ::1 1 2"), text("TCP6 192.0.2.1 ::1 1 2"), text("TCP6 fe80::1%lo ::1 1 2"),
        text("TCP6 ::1 ::1 01 2"), text("TCP6 ::1 ::1 +1 2"), text("TCP6 ::1 ::1 1 65536"), text("UDP6 ::1 ::1 1 2"),
        binary(0x11, 0x11, tcp4), binary(0x22, 0x11, tcp4), binary(0x21, 0x41, tcp4), binary(0x21, 0x21, tcp4),
        binary(0x21, 0x11, zeros(11)),
        Array(binary(0x21, 0x11, zeros(HTTPLimits.proxyHeaderBytesMax - 15)).prefix(16)),
    ]

    /// Sends the input to a handler, `step` bytes at a time.
    private func send(_ input: [UInt8], step: Int) throws -> (clients: [SocketAddress], rest: [UInt8], isOpen: Bool) {
        var clients: [SocketAddress] = []
        let channel = EmbeddedChannel(handler: ProxyHeaderHandler { clients.append($0) })
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        for start in stride(from: 0, to: input.count, by: step) where channel.isActive {
            try channel.writeInbound(ByteBuffer(bytes: input[start...].prefix(step)))
        }
        var rest: [UInt8] = []
        while let bytes = try channel.readInbound(as: ByteBuffer.self) { rest += bytes.readableBytesView }
        return (clients, rest, channel.isActive)
    }

    @Test(arguments: valid)
    func `only the first header is read, however it is split`(header: [UInt8], client: String?) throws {
        let second = Self.text("TCP4 192.0.2.9 192.0.2.2 1 2")
        let expected = try client.map { [try SocketAddress(ipAddress: $0, port: 258)] } ?? []
        for step in [1, 7, header.count, 10_000] {
            let result = try send(header + second, step: step)
            #expect(result.clients == expected)
            #expect(result.rest == second && result.isOpen)
        }
    }

    @Test(arguments: invalid)
    func `an invalid header closes the connection and passes nothing on`(header: [UInt8]) throws {
        for step in [1, header.count] {
            let result = try send(header, step: step)
            #expect(result.clients.isEmpty && result.rest.isEmpty && !result.isOpen)
        }
    }
}
