internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import JSON
internal import Telemetry

/// Credentials provided by another program.
package enum ExternalCredentials: Equatable, Sendable {
    case process(CredentialProcess)
    case container(ContainerEndpoint)

    static let byteCountMax = 64 << 10

    func fetch() async throws(ClientFailure) -> AccessCredentials {
        switch self {
        case .process(let process):
            try Self.parse(try await process.output(), from: process.displayName, isFromProcess: true)
        case .container(let endpoint):
            try Self.parse(try await endpoint.fetch(), from: endpoint.displayName, isFromProcess: false)
        }
    }

    /// Parses the credentials JSON. Errors never quote the input.
    static func parse(_ output: SecretBytes, from sourceName: String, isFromProcess: Bool) throws(ClientFailure)
        -> AccessCredentials
    {
        let text: SecretBytes
        do { text = try TextEncoding.decode(output) } catch {
            throw ClientFailure("the output of \(sourceName) \(error.rawValue)")
        }
        func member(_ name: String, of json: JSONValue) throws(ClientFailure) -> String? {
            guard let value = json[name], value.kind != .null, value.text != "" else { return nil }
            guard let text = value.text, text.isVisibleASCII else {
                throw ClientFailure("\(sourceName) gave an invalid \(name)")
            }
            return text
        }
        guard let json = try? JSONReader.read(text.bytes, secretMembers: ["SecretAccessKey"]),
            let id = try member("AccessKeyId", of: json),
            case .secret(let secret)? = json["SecretAccessKey"], secret.count > 0,
            !isFromProcess || json["Version"]?.integer(in: 1...1) != nil
        else {
            throw ClientFailure(
                "\(sourceName) gave no JSON object with \(isFromProcess ? "Version 1, " : "")AccessKeyId and SecretAccessKey"
            )
        }
        var credentials = AccessCredentials(
            accessKeyID: id, secret: secret,
            sessionToken: try member(isFromProcess ? "SessionToken" : "Token", of: json))
        if let time = try member("Expiration", of: json) {
            guard let expiry = UTCTime(rfc3339: time)?.secondsSince1970 else {
                throw ClientFailure("\(sourceName) gave an Expiration that is not in RFC 3339")
            }
            credentials.expiry = expiry
        }
        guard credentials.isValid(at: WallClock.seconds) else {
            throw ClientFailure(
                "\(sourceName) gave expired credentials; renew them there, or check the clock of this machine")
        }
        return credentials
    }
}
