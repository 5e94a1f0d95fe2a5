internal import API
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import Encodings
internal import Node
internal import Operator
internal import State
internal import Webhooks

/// The requests that `conclave notify` sends to a running node.
enum NotifyRequest: AdminRequestEnum {
    /// The response is an ``AddResponse``.
    case add(name: String, kind: Receiver.Kind, url: String, caCertificates: String?)
    /// The response is a ``ListResponse``.
    case list
    case test(name: String)
    case remove(name: String)

    struct AddResponse: Codable {
        let name: String
        let host: String
        /// Only for a webhook.
        let signingKey: String?
        /// Whether the cluster is a restored one that has not been resumed.
        let paused: Bool

        /// Encodes a response that has no `signingKey`, and adds the key without making a string of it.
        func json(withSigningKey key: SecretBytes) -> SecretBytes {
            let keyText = SecretBytes(count: Base64.encodedCount(key.count)) { text in
                key.withUnsafeBytes { Base64.encode($0, into: text) }
            }
            let otherMembers = String(decoding: JSONText.bytes(self).dropFirst(), as: UTF8.self)
            return SecretBytes(#"{"signing_key":""# + StandardWebhook.keyPrefix, keyText, #"","# + otherMembers)
        }
    }

    struct ListResponse: Codable {
        struct Row: Codable {
            let name: String
            let kind: Receiver.Kind
            let host: String
            let hasCa: Bool
            let addedAt: String
            /// When the message was composed that the receiver has not accepted yet.
            let waitingSince: String?
        }

        let receivers: [Row]
        let paused: Bool
    }

    /// Responses do not name the hold, but all that block notifications have a copy's advice.
    static let pausedMessage = "this restored cluster sends no notifications. \(ClusterPermissions.Hold.copy.fixText())"

    static var jsonWrapperKey: String? { "notify" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        switch self {
        case .add(let name, let kind, let url, _):
            AuditFields(
                .write, NotificationsAuditAction.addReceiver,
                ["name": name, "kind": kind.rawValue, "host": HTTPSURL(url)?.endpoint.hostHeader])
        case .list: nil
        case .test(let name): AuditFields(.write, NotificationsAuditAction.testReceiver, ["name": name])
        case .remove(let name): AuditFields(.write, NotificationsAuditAction.removeReceiver, ["name": name])
        }
    }

    /// Checks the form of the arguments. The command calls it too, so that a URL given as the name is not audited.
    func validate() throws(CommandFailure) {
        switch self {
        case .list: return
        case .test(let name), .remove(let name): try Self.validate(name: name)
        case .add(let name, _, let url, let caCertificates):
            try Self.validate(name: name)
            _ = try Self.endpoint(of: url)
            guard caCertificates?.utf8.count ?? 0 <= Receiver.caByteCountMax else {
                throw CommandFailure("--ca-file has more than 64 KiB of certificates; give only the receiver's CA")
            }
        }
    }

    private static func validate(name: String) throws(CommandFailure) {
        guard Receiver.isValid(name: name) else {
            throw CommandFailure("a receiver's name has 1 to \(Receiver.nameByteCountMax) letters, digits, '-' or '_'")
        }
    }

    private static func endpoint(of url: String) throws(CommandFailure) -> APIEndpoint {
        guard url.utf8.count <= Receiver.urlByteCountMax, let endpoint = HTTPSURL(url)?.endpoint else {
            throw CommandFailure(
                "--url-file must hold one URL like https://hooks.example.org/path, without a user name, "
                    + "and of at most \(Receiver.urlByteCountMax) characters; HTTPS is required")
        }
        return endpoint
    }

    func answer(on node: NodeContext, with sender: Sender) async throws -> AdminHandler.Response {
        try validate()
        let handle = try node.services().stateHandle
        try await handle.catchUpUnlessStalled()
        let receivers = try node.store.rows(Receiver.all)
        let isPaused = try !node.store.permissions().notify.isAllowed
        func receiver(named name: String) throws -> Receiver {
            guard let receiver = receivers.first(where: { $0.name == name }) else {
                throw CommandFailure("there is no receiver '\(name)'; 'conclave notify list' shows all")
            }
            return receiver
        }
        switch self {
        case .add(let name, let kind, let url, let caCertificates):
            let endpoint = try Self.endpoint(of: url)
            try await Self.checkCanAdd(name, at: endpoint, to: receivers)
            var receiver = Receiver(
                name: name, id: Receiver.newID(), kind: kind, host: endpoint.hostHeader, caCertificates: caCertificates,
                addedAt: handle.now, wrappedSecrets: [])
            receiver.wrap(url: url, with: node.store.keyring)
            let key = try receiver.unwrap(with: node.store.keyring).signingKey
            try await Self.propose(.add(receiver), on: node)
            let response = AddResponse(name: name, host: receiver.host, signingKey: nil, paused: isPaused)
            return kind == .webhook ? .init(body: response.json(withSigningKey: key)) : .init(json: response)
        case .list:
            let rows = try receivers.map {
                ListResponse.Row(
                    name: $0.name, kind: $0.kind, host: $0.host, hasCa: $0.caCertificates != nil,
                    addedAt: $0.addedAt.secondsText,
                    waitingSince: try $0.deliveryState(in: node.store).pendingMessage?.timestamp)
            }
            return AdminHandler.Response(json: ListResponse(receivers: rows, paused: isPaused))
        case .test(let name):
            let receiver = try receiver(named: name)
            guard !isPaused else { throw CommandFailure(Self.pausedMessage) }
            let message = Message(timestamp: handle.now.secondsText, events: [Event(type: .test)])
            do { try await sender.send(message, to: receiver) } catch { throw CommandFailure(error.description) }
        case .remove(let name):
            try await Self.propose(.remove(name: try receiver(named: name).name), on: node)
        }
        return AdminHandler.Response()
    }

    private static func checkCanAdd(_ name: String, at endpoint: APIEndpoint, to receivers: [Receiver]) async throws {
        guard !receivers.contains(where: { $0.name == name }) else {
            throw CommandFailure("the receiver '\(name)' exists; to change it, first run 'conclave notify remove'")
        }
        guard receivers.count < Receiver.countMax else {
            throw CommandFailure("a cluster has at most \(Receiver.countMax) receivers; remove one first")
        }
        do { try await Sender.refuseForbidden(host: endpoint.address.host) } catch {
            throw CommandFailure("\(error); for a receiver on the nodes' own machines, write 127.0.0.1")
        }
    }

    private static func propose(_ command: NotificationCommand, on node: NodeContext) async throws {
        guard try await node.member.proposeAndWait(Command(command)) == .done else {
            throw CommandFailure("nothing was changed, because the cluster changed meanwhile; run the command again")
        }
    }
}
