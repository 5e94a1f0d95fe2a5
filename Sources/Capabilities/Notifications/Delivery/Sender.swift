internal import Crypto
internal import Encodings
internal import HTTPClient
internal import Keyring
internal import Logging
internal import NIOCore
internal import Operator
internal import State
internal import Synchronization
internal import TLS
internal import Telemetry
internal import Webhooks

/// Posts messages, and keeps the node's statistics about that. Thread-safe.
final class Sender: Sendable {
    private struct WeakHealth { weak var value: ReceiverHealth? }

    /// The timeout for a whole attempt, from DNS lookup to the last byte.
    static let timeoutSeconds: Int64 = 20
    /// Limits the DNS lookup that precedes a connection through a proxy. Two silent name servers take 20 seconds.
    private static let lookupTimeout = Duration.seconds(3)
    private static let unknownCAAdvice = "add the receiver again, with its CA in --ca-file"

    let logger: Logger
    let attemptCounts = Mutex((succeeded: 0, failed: 0))
    private let keyring: Keyring
    private let origin: Origin
    /// Weak, so that a finding ends when its receiver is removed or the leadership ends.
    private let healths = Mutex<[WeakHealth]>([])

    init(keyring: Keyring, region: String, logger: Logger) {
        self.keyring = keyring
        self.logger = logger
        origin = Origin(cluster: keyring.clusterID, region: region)
    }

    var findings: [Finding] { healths.withLock { $0.flatMap { $0.value?.findings ?? [] } } }

    func makeHealth(of receiver: Receiver) -> ReceiverHealth {
        let health = ReceiverHealth(receiverName: receiver.name)
        healths.withLock { $0 = $0.filter { $0.value != nil } + [WeakHealth(value: health)] }
        return health
    }

    /// Makes one attempt.
    func send(_ message: Message, to receiver: Receiver) async throws(DeliveryFailure) {
        let attempt = Task { try await post(message, to: receiver) }
        defer { attempt.cancel() }
        let failure: DeliveryFailure? =
            switch await NodeContext.withTimeout(.seconds(Self.timeoutSeconds), { await attempt.result }) {
            case .success(let response)?: DeliveryFailure(response, from: receiver.host, kind: receiver.kind)
            case .failure(let error)?: error as? DeliveryFailure ?? DeliveryFailure(description: "\(error)")
            case nil:
                DeliveryFailure(
                    description: "no answer from \(receiver.host) within \(Self.timeoutSeconds) seconds",
                    isRefusal: true, mayBeTransient: true)
            }
        attemptCounts.withLock { if failure == nil { $0.succeeded += 1 } else { $0.failed += 1 } }
        if let failure { throw failure }
    }

    private func post(_ message: Message, to receiver: Receiver) async throws -> ClientResponse {
        let secrets = try receiver.unwrap(with: keyring)
        guard let url = HTTPSURL(secrets.url) else { throw DeliveryFailure(description: "its URL is not valid") }
        let body = try message.body(for: receiver.kind, from: origin)
        let connection = try await Self.connect(
            to: url.endpoint, context: try TLSContext.apiClient(trusting: receiver.caCertificates))
        let headers = StandardWebhook.headers(
            to: url.endpoint, id: message.id, time: WallClock.seconds, body: body, key: HMACKey(secrets.signingKey))
        if Task.isCancelled { await connection.close() }
        do {
            return try await connection.postAndClose(url.target, headers: headers, body: ByteBuffer(string: body))
        } catch {
            // A firewall may refuse a message by resetting the connection.
            throw DeliveryFailure(description: error.description, isRefusal: true, mayBeTransient: true)
        }
    }

    /// Gives a proxy the host's name, since company networks often resolve no public names and allow hosts by name. A
    /// direct connection goes only to a checked address.
    private static func connect(to endpoint: APIEndpoint, context: TLSContext) async throws -> HTTPSConnection {
        let timeout = TimeAmount.seconds(timeoutSeconds)
        try await refuseForbidden(host: endpoint.address.host)
        guard endpoint.usesProxy else {
            return try await AddressGuard.connect(
                to: endpoint, context: context, advice: unknownCAAdvice, responseTimeout: timeout)
        }
        return try await HTTPSConnection.open(
            endpoint, dialing: endpoint.address.host, context: context, advice: unknownCAAdvice,
            responseTimeout: timeout)
    }

    /// Throws if the host has only forbidden addresses. A name that does not resolve in time passes, since a proxy may
    /// know it.
    static func refuseForbidden(host: String) async throws {
        let lookup = Task { try await AddressGuard.allowedAddresses(of: host) }
        let result = await NodeContext.withTimeout(lookupTimeout) { await lookup.result }
        do { _ = try result?.get() } catch AddressGuard.Failure.unresolved {}
    }
}
