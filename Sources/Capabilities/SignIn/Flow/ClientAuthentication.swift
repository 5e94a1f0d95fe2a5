internal import Encodings
internal import Providers

/// How the cluster presents its client secret to the identity provider (RFC 6749, section 2.3.1). Discovery lists the
/// methods that a provider supports, but a client may be registered for only one of them.
enum ClientAuthentication: Sendable {
    case basic
    case post
    /// For providers that do not undo the percent-encoding which the standard requires in HTTP Basic.
    case unencodedBasic

    /// Returns the methods in the order in which to try them.
    ///
    /// - Parameter lastAccepted: The method that the provider last accepted.
    static func order(id: String, secret: String?, _ discovery: DiscoveryDocument, lastAccepted: Self?) -> (
        first: Self, others: [Self]
    ) {
        guard let secret else { return (.post, []) }
        let supportedMethods = discovery.stringArray("token_endpoint_auth_methods_supported") ?? []
        let firstMethod =
            lastAccepted
            ?? (supportedMethods.contains("client_secret_basic") || !supportedMethods.contains("client_secret_post")
                ? .basic : .post)
        let allMethods: [Self] =
            [.basic, .post] + ((id + secret).percentEncoded == id + secret ? [] : [.unencodedBasic])
        return (firstMethod, allMethods.filter { $0 != firstMethod })
    }

    func credentials(id: String, secret: String?) -> (authorization: String?, form: [(name: String, value: String)]) {
        guard let secret else { return (nil, [("client_id", id)]) }
        return switch self {
        case .basic: ("Basic " + "\(id.percentEncoded):\(secret.percentEncoded)".base64, [])
        case .unencodedBasic: ("Basic " + "\(id):\(secret)".base64, [])
        case .post: (nil, [("client_id", id), ("client_secret", secret)])
        }
    }
}
