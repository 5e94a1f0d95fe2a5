/// Implements `"ssl": "verify-ca"`, which libmariadb lacks: unless it verifies the host name or a fingerprint, it logs
/// in without TLS when a server offers none. So the certificate is verified on a connection of its own, and then pinned.
enum MySQLCertificate {
    private static let headerByteCount = 4
    private static let protocolVersion: UInt8 = 10
    /// CLIENT_SSL, in the second byte of the capability flags.
    private static let supportsTLS: UInt8 = 0x08
    /// The protocol's SSLRequest packet: its header, the capabilities LONG_PASSWORD, PROTOCOL_41, SSL and
    /// SECURE_CONNECTION, the maximum packet size, the character set utf8mb4, and filler.
    private static let tlsRequest: [UInt8] =
        [32, 0, 0, 1, 0x01, 0x8A, 0, 0, 0, 0, 0, 1, 45] + repeatElement(0, count: 23)

    /// Returns the fingerprint in the only form that libmariadb 3.3 takes.
    static func verifiedFingerprint(for login: Login, caFile: String) throws(Failure) -> String {
        let stream = try ServerStream(host: login.host, port: login.port)
        var packet: [UInt8] = []
        // A greeting is far shorter than 64 KiB, so two bytes of its length are enough.
        while packet.count < headerByteCount || packet.count < headerByteCount + Int(packet[0]) + Int(packet[1]) << 8 {
            packet += try stream.read()
        }
        let greeting = packet.dropFirst(headerByteCount)
        guard greeting.first == protocolVersion else {
            // An error packet has a marker and a code before its message.
            throw Failure(
                .connection, "the server sends no greeting: \(String(decoding: greeting.dropFirst(3), as: UTF8.self))")
        }
        // After the server's version come a NUL, the connection's ID, eight bytes of the challenge, and filler.
        let capabilities = greeting.drop { $0 != 0 }.dropFirst(1 + 4 + 8 + 1)
        guard let flags = capabilities.dropFirst().first, flags & supportsTLS != 0 else {
            throw Failure(
                .connection, "the server offers no TLS; turn it on there. As a last resort, \(login.turningTLSOff)")
        }
        try stream.write(tlsRequest)
        try stream.beginTLS(for: login, caFile: caFile)
        guard let fingerprint = stream.certificateFingerprint else {
            throw Failure(.connection, "the server has sent no certificate")
        }
        return fingerprint
    }
}
