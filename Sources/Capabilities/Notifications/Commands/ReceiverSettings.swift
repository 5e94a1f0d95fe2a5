internal import Crypto
internal import Encodings
internal import HTTPClient
package import Operator
package import State

/// A receiver as `conclave apply` compares it.
package struct ReceiverSettings: Codable, Equatable, Sendable {
    /// The format of the messages.
    package enum Kind: String, CaseIterable, Codable, Sendable { case slack, teams, webhook }

    package static let countMax = Receiver.countMax

    package var name: String
    package var kind: Kind
    package var caCertificates: String?
    /// The URL's SHA-256 in hexadecimal; nil if the URL is unknown. Never print it.
    package var urlDigest: String?

    package init(name: String, kind: Kind, caCertificates: String?) {
        self.name = name
        self.kind = kind
        self.caCertificates = caCertificates
    }

    package var hasValidName: Bool { Receiver.isValid(name: name) }

    /// Throws if the node would refuse the receiver, so that a faulty one does not replace a working one.
    package func validate(url: String) async throws {
        try request(url: url).validate()
        if let host = HTTPSURL(url)?.endpoint.address.host { try await Sender.refuseForbidden(host: host) }
    }

    fileprivate func request(url: String) -> AddReceiverRequest {
        AddReceiverRequest(name: name, kind: kind, url: url, caCertificates: caCertificates)
    }
}

extension ReceiverSettings {
    package static func all(in store: StateStore) throws -> [(settings: ReceiverSettings, managedBy: [String])] {
        try store.rows(Receiver.all).map {
            var settings = ReceiverSettings(name: $0.name, kind: $0.kind, caCertificates: $0.caCertificates)
            let url = try $0.unwrap(with: store.keyring).url
            settings.urlDigest = SHA256.hash(url.utf8.span.bytes).hex
            return (settings, $0.managedBy ?? [])
        }
    }
}

extension AdminClient {
    /// Only a webhook has a signing key.
    package func add(_ receiver: ReceiverSettings, url: String) throws -> (signingKey: String?, warnings: [String]) {
        let response = try send(receiver.request(url: url))
        return (response.signingKey, response.paused ? [Receiver.pausedMessage] : [])
    }

    package func remove(_ receiver: ReceiverSettings) throws {
        try send(RemoveReceiverRequest(name: receiver.name))
    }
}

extension Command {
    /// Returns nil for an invalid name.
    package static func setManagedBy(_ files: [String], ofReceiver name: String) -> Command? {
        Receiver.isValid(name: name) ? Command(NotificationCommand.setManagedBy(name: name, files)) : nil
    }
}
