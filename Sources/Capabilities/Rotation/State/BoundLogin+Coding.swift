package import ByteCodec
package import RotationClient
internal import Secrets
internal import State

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

extension LoginDifference: ByteCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        secret = try reader.read()
        since = try reader.read()
        parts = try reader.list(max: BoundLogin.Part.allCases.count) { reader throws(DecodingFailure) in
            guard let part = BoundLogin.Part(rawValue: try reader.text()) else { throw .unknownValue }
            return part
        }
        versionBeforeWrite = try reader.read()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(secret)
        bytes.write(since)
        bytes.write(list: parts) { $0.write($1.rawValue) }
        bytes.write(versionBeforeWrite)
    }
}
