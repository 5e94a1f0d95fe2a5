internal import CommandLine
internal import Crypto
internal import Encodings

/// The one line that an operator carries to the next machine: `conclave-setup-v1.DETAILS.CHECKSUM.SECRET`.
///
/// DETAILS is JSON in base64url. SECRET is a join token, or the secret of a runner's first access key. The checksum
/// detects an incomplete paste. A join token pins the cluster's CA, and a runner trusts only ``Details/ca``.
struct SetupToken {
    static let prefix = "conclave-setup-v1."
    static let validSeconds: Int64 = 3_600
    /// The difference of clocks at which a cluster refuses a join.
    private static let clockSkewSecondsMax: Int64 = 300

    struct Details: Codable, Equatable {
        var cluster: String
        var region: String
        /// In seconds since 1970.
        var createdAt: Int64
        /// The CA that the API's clients trust, in PEM. Nil if the system knows it, or a join will deliver it.
        var ca: String?
        /// For a node: `join`, and the settings that nodes share.
        var settings: [String: String]?
        var runner: Runner?
    }

    struct Runner: Codable, Equatable {
        let endpoints: [String]
        let user: String
        let accessKey: String
    }

    let details: Details
    let secret: SecretBytes

    var text: SecretBytes {
        let encoded = Base64URL.encode(JSONText.bytes(details))
        return SecretBytes("\(Self.prefix)\(encoded).\(Self.checksum(encoded, secret)).", secret, "")
    }

    /// Gives an early and specific error. The cluster enforces the expiry.
    func checkTime(now: Int64) throws {
        guard details.createdAt <= now + Self.clockSkewSecondsMax else {
            throw CommandFailure("this machine's clock is over five minutes behind the cluster's; set it")
        }
        guard details.createdAt > now - Self.validSeconds else {
            throw CommandFailure(
                "the token has expired, or this machine's clock is ahead; "
                    + Self.advice(for: details.runner == nil ? .node : .runner))
        }
    }

    static func advice(for machine: SetupCommand.NextMachine) -> String {
        "for a new token, run this on a node: sudo conclave setup --next \(machine.rawValue)"
    }

    private static func checksum(_ encodedDetails: String, _ secret: SecretBytes) -> String {
        let text = SecretBytes(encodedDetails, secret, "")
        return String(SHA256.hash(text.bytes).hex.prefix(8))
    }
}

extension SetupToken {
    /// Ignores white space, which terminals and mail programs add to long lines.
    init(text: SecretBytes) throws {
        let decoded = try TextFile.decode(text, named: "the token", repairing: true)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(decoded.count)
        defer { bytes.withUnsafeMutableBytes { wipe($0) } }
        decoded.withUnsafeBytes { for byte in $0 where byte > 0x20 { bytes.append(byte) } }
        guard bytes.starts(with: Self.prefix.utf8) else {
            throw CommandFailure(
                (bytes.isEmpty ? "no token was given" : "the token does not begin with '\(Self.prefix)'")
                    + "; \(Self.advice(for: .node)) (or --next runner)")
        }
        let parts = bytes.withUnsafeBytes {
            $0.split(separator: UInt8(ascii: "."), maxSplits: 3).map {
                SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0))
            }
        }
        let damaged = CommandFailure("the token is incomplete or altered; copy its whole line again")
        guard parts.count == 4 else { throw damaged }
        let encoded = parts[1]
        guard parts[2].unwipedString == Self.checksum(encoded.unwipedString, parts[3]),
            let json = Base64URL.decode(encoded.bytes),
            let details = try? JSONText.value(Details.self, from: SecretBytes(copying: json.span.bytes))
        else { throw damaged }
        self.init(details: details, secret: parts[3])
    }
}
