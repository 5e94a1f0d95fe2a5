package import API
package import Crypto
package import Keyring

/// The value members of CreateSecret, PutSecretValue and UpdateSecret.
package struct SecretValueInput: Sendable {
    package static let byteCountMax = 65_536

    private(set) var string: SecretBytes?
    private(set) var binary: SecretBytes?

    package init(reading members: inout Members) {
        string = members.optional("SecretString", Shapes.secretString)
        binary = members.optional("SecretBinary", Shapes.secretBinary)
    }

    /// Returns whichever value was given, or nil if neither was.
    ///
    /// - Throws: InvalidParameterException if both were given.
    package func value() throws(APIError) -> (kind: ValueKind, bytes: SecretBytes)? {
        switch (string, binary) {
        case (nil, nil): nil
        case (let text?, nil): (.string, text)
        case (nil, let bytes?): (.binary, bytes)
        case (_?, _?): throw .bothValues
        }
    }

    /// Replaces the value that was given, and keeps its kind.
    package mutating func replace(with bytes: SecretBytes) {
        if binary == nil { string = bytes } else { binary = bytes }
    }
}

/// Returns `ClientRequestToken`, which becomes the ID of the version that the call creates (behaviour 2.6).
///
/// The token is required even for a call without a value: AWS's documentation says that raw requests must always send
/// it, and SDKs always do.
package func requireToken(_ token: String?, orElse code: APIError.Code = .invalidRequest) throws(APIError) -> VersionID
{
    guard let token else { throw .missingToken(code) }
    return VersionID(token)
}
