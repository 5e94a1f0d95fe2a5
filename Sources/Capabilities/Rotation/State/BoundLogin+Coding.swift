package import ByteCodec
package import RotationClient

extension BoundLogin: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let (engine, server) = (LoginEngine(rawValue: try reader.text()), LoginServer(try reader.text()))
        let (user, tlsName) = (try reader.text(), try reader.optionalText(max: Self.textBytesMax))
        let tls = tlsName.flatMap(TLSMode.init(rawValue:))
        guard let engine, let server, (tls == nil) == (tlsName == nil) else { throw .unknownValue }
        self.init(
            engine: engine, server: server, user: user, tls: tls,
            administrator: try reader.optionalText(max: Self.textBytesMax))
    }

    package func write(to bytes: inout some ByteWriter) {
        bytes.write(engine.rawValue)
        bytes.write(server.description)
        bytes.write(user)
        bytes.write(optional: tls) { $0.write($1.rawValue) }
        bytes.write(optional: administrator) { $0.write($1) }
    }
}
