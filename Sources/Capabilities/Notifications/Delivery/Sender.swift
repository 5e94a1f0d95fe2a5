internal import Crypto
internal import Encodings
internal import HTTPClient
internal import Keyring
internal import NIOCore
internal import Operator
internal import State
internal import Synchronization
internal import TLS
internal import Telemetry
internal import Webhooks

/// Why a receiver has not accepted a message. It quotes neither the URL's path nor the receiver's answer.
struct DeliveryFailure: Error, CustomStringConvertible {
    let description: String
    var retryAfter: Duration?
}

/// Posts messages, and keeps the node's statistics about that. Thread-safe.
final class Sender: Sendable {
    private struct WeakStreak { weak var value: FailureStreak? }

    /// The timeout for a whole attempt, from DNS lookup to the last byte.
    static let timeoutSeconds: Int64 = 20
    private static let retryAfterSecondsMax = 3_600
    private static let unknownCAAdvice = "add the receiver again, with its CA in --ca-file"

    let node: NodeContext
    let attemptCounts = Mutex((succeeded: 0, failed: 0))
    /// Weak, so that a finding ends when its receiver is removed or the leadership ends.
    private let streaks = Mutex<[WeakStreak]>([])

    init(node: NodeContext) { self.node = node }

    var findings: [Finding] { streaks.withLock { $0.compactMap { $0.value?.finding } } }

    func makeFailureStreak() -> FailureStreak {
        let streak = FailureStreak()
        streaks.withLock { $0 = $0.filter { $0.value != nil } + [WeakStreak(value: streak)] }
        return streak
    }

    /// Makes one attempt.
    func send(_ message: Message, to receiver: Receiver) async throws(DeliveryFailure) {
        let attempt = Task { try await post(message, to: receiver) }
        defer { attempt.cancel() }
        let failure: DeliveryFailure? =
            switch await NodeContext.withTimeout(.seconds(Self.timeoutSeconds), { await attempt.result }) {
            case .success(let response)?: Self.failure(in: response, from: receiver.host)
            case .failure(let error)?: DeliveryFailure(description: "\(error)")
            case nil:
                DeliveryFailure(description: "no answer from \(receiver.host) within \(Self.timeoutSeconds) seconds")
            }
        attemptCounts.withLock { if failure == nil { $0.succeeded += 1 } else { $0.failed += 1 } }
        if let failure { throw failure }
    }

    private func post(_ message: Message, to receiver: Receiver) async throws -> ClientResponse {
        let store = node.store
        let secrets = try receiver.unwrap(with: store.keyring)
        guard let url = HTTPSURL(secrets.url) else { throw DeliveryFailure(description: "its URL is not valid") }
        let body = try message.body(
            for: receiver.kind, from: Origin(cluster: store.keyring.clusterID, region: store.scope.region))
        let connection = try await Self.connect(
            to: url.endpoint, context: try TLSContext.apiClient(trusting: receiver.caCertificates))
        let headers = StandardWebhook.headers(
            to: url.endpoint, id: message.id, time: WallClock.seconds, body: body, key: HMACKey(secrets.signingKey))
        do {
            try Task.checkCancellation()
            let response = try await connection.post(url.target, headers: headers, body: ByteBuffer(string: body))
            await connection.close()
            return response
        } catch {
            await connection.close()
            throw error
        }
    }

    /// Gives a proxy the host's name, since company networks often resolve no public names and allow hosts by name. A
    /// direct connection goes only to a checked address.
    private static func connect(to endpoint: APIEndpoint, context: TLSContext) async throws -> HTTPSConnection {
        let timeout = TimeAmount.seconds(timeoutSeconds)
        try await refuseForbidden(host: endpoint.address.host)
        var proxyFailure: ClientFailure?
        do {
            let connection = try await HTTPSConnection.openThroughProxy(
                endpoint, context: context, advice: unknownCAAdvice, responseTimeout: timeout)
            if let connection { return connection }
        } catch { proxyFailure = error }
        do {
            return try await AddressGuard.connect(
                to: endpoint, context: context, advice: unknownCAAdvice, responseTimeout: timeout)
        } catch { throw proxyFailure ?? error }
    }

    /// Throws if the host has only forbidden addresses. A name that does not resolve passes, since a proxy may know it.
    static func refuseForbidden(host: String) async throws {
        do { _ = try await AddressGuard.allowedAddresses(of: host) } catch AddressGuard.Failure.unresolved {}
    }

    private static func failure(in response: ClientResponse, from host: String) -> DeliveryFailure? {
        guard !(200..<300).contains(response.status) else { return nil }
        let note = (300..<400).contains(response.status) ? ", and no redirect is followed" : ""
        return DeliveryFailure(
            description: "\(host) answers with status \(response.status)\(note)",
            retryAfter: response.retryAfter.flatMap { Int($0) }.map { .seconds(min(max($0, 0), retryAfterSecondsMax)) })
    }
}
