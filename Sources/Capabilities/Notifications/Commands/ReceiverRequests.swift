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

struct AddReceiverRequest: AdminRequest {
    struct Answer: Codable {
        let name: String
        let host: String
        /// A webhook's key, as the command reads it.
        var signingKey: String?
        /// Whether the cluster is a restored one that has not been resumed.
        let paused: Bool
        /// A webhook's key on the node, which sends it as `signingKey` without making a string of it.
        var signingKeyBytes: SecretBytes?

        enum CodingKeys: CodingKey { case name, host, signingKey, paused }
    }

    let name: String
    let kind: Receiver.Kind
    let url: String
    let caCertificates: String?

    static let path = ["notify", "_0", "add"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? {
        AuditFields(
            .write, NotificationsAuditAction.addReceiver,
            ["name": name, "kind": kind.rawValue, "host": HTTPSURL(url)?.endpoint.hostHeader])
    }

    /// Checks the form of the arguments. The command calls it too, so that a URL given as the name is not audited.
    ///
    /// - Returns: The URL's endpoint.
    @discardableResult
    func validate() throws(CommandFailure) -> APIEndpoint {
        try Receiver.validate(name: name)
        guard url.utf8.count <= Receiver.urlByteCountMax, let endpoint = HTTPSURL(url)?.endpoint else {
            throw CommandFailure(
                "--url-file must hold one URL like https://hooks.example.org/path, without a user name, "
                    + "and of at most \(Receiver.urlByteCountMax) characters; HTTPS is required")
        }
        guard caCertificates?.utf8.count ?? 0 <= Receiver.caByteCountMax else {
            throw CommandFailure("--ca-file has more than 64 KiB of certificates; give only the receiver's CA")
        }
        return endpoint
    }

    func answer(on node: NodeContext) async throws -> Answer {
        let endpoint = try validate()
        let handle = try await node.caughtUpServices().stateHandle
        let isPaused = try node.areNotificationsPaused
        try await checkCanAdd(at: endpoint, to: try node.store.rows(Receiver.all))
        var receiver = Receiver(
            name: name, id: Receiver.newID(), kind: kind, host: endpoint.hostHeader, caCertificates: caCertificates,
            addedAt: handle.now, wrappedSecrets: [])
        receiver.wrap(url: url, with: node.store.keyring)
        let key = try receiver.unwrap(with: node.store.keyring).signingKey
        try await node.propose(.add(receiver))
        return Answer(name: name, host: receiver.host, paused: isPaused, signingKeyBytes: kind == .webhook ? key : nil)
    }

    static func response(for answer: Answer) -> AdminHandler.Response {
        guard let key = answer.signingKeyBytes else { return .init(json: answer) }
        let keyText = SecretBytes(count: Base64.encodedCount(key.count)) { text in
            key.withUnsafeBytes { Base64.encode($0, into: text) }
        }
        let otherMembers = String(decoding: JSONText.bytes(answer).dropFirst(), as: UTF8.self)
        return .init(
            body: SecretBytes(#"{"signing_key":""# + StandardWebhook.keyPrefix, keyText, #"","# + otherMembers))
    }

    private func checkCanAdd(at endpoint: APIEndpoint, to receivers: [Receiver]) async throws {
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
}

struct ListReceiversRequest: AdminRequest {
    struct Answer: Codable {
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

    static let path = ["notify", "_0", "list"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> Answer {
        _ = try await node.caughtUpServices()
        let rows = try node.store.rows(Receiver.all).map {
            Answer.Row(
                name: $0.name, kind: $0.kind, host: $0.host, hasCa: $0.caCertificates != nil,
                addedAt: $0.addedAt.secondsText,
                waitingSince: try $0.deliveryState(in: node.store).pendingMessage?.timestamp)
        }
        return Answer(receivers: rows, paused: try node.areNotificationsPaused)
    }
}

/// Sends a test message from this node.
struct TestReceiverRequest: AdminRequest {
    let name: String

    static let path = ["notify", "_0", "test"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, NotificationsAuditAction.testReceiver, ["name": name]) }

    func answer(on node: NodeContext) async throws {
        let receiver = try await node.receiver(named: name)
        guard try !node.areNotificationsPaused else { throw CommandFailure(Receiver.pausedMessage) }
        let message = Message(timestamp: node.member.stateHandle.now.secondsText, events: [Event(type: .test)])
        let sender = try node.capability(NotificationsCapability.self).sender
        do { try await sender.send(message, to: receiver) } catch { throw CommandFailure(error.description) }
    }
}

/// Removes a receiver, with its URL and any message that waits for it.
struct RemoveReceiverRequest: AdminRequest {
    let name: String

    static let path = ["notify", "_0", "remove"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, NotificationsAuditAction.removeReceiver, ["name": name]) }

    func answer(on node: NodeContext) async throws {
        try await node.propose(.remove(name: try await node.receiver(named: name).name))
    }
}

extension Receiver {
    /// Responses do not name the hold, but all that block notifications have a copy's advice.
    static let pausedMessage = "this restored cluster sends no notifications. \(ClusterPermissions.Hold.copy.fixText())"

    /// Commands call this before they send a request, so that a URL given as the name is not audited.
    static func validate(name: String) throws(CommandFailure) {
        guard isValid(name: name) else {
            throw CommandFailure("a receiver's name has 1 to \(nameByteCountMax) letters, digits, '-' or '_'")
        }
    }
}

extension NodeContext {
    fileprivate var areNotificationsPaused: Bool { get throws { try !store.permissions().notify.isAllowed } }

    fileprivate func receiver(named name: String) async throws -> Receiver {
        try Receiver.validate(name: name)
        _ = try await caughtUpServices()
        guard let receiver = try store.rows(Receiver.all).first(where: { $0.name == name }) else {
            throw CommandFailure("there is no receiver '\(name)'; 'conclave notify list' shows all")
        }
        return receiver
    }

    fileprivate func propose(_ command: NotificationCommand) async throws {
        guard try await member.proposeAndWait(Command(command)) == .done else {
            throw CommandFailure("nothing was changed, because the cluster changed meanwhile; run the command again")
        }
    }
}
