internal import ByteCodec
internal import Logging
internal import NIOCore
internal import OpenSSL
internal import Secrets
internal import SecretStore

/// What waits for a region, batch by batch, in one session.
struct Outbox: Sendable {
    /// Between two looks for changes.
    static let pause = Duration.milliseconds(100)
    /// Half of what a batch may have, or more.
    private static let fullByteCount = 100 << 10

    private let home: HomeCluster
    private let region: String
    private let session: UInt64
    private var accounts: AccountsOutbox
    /// Whether the last delivery was about accounts.
    private var wasAccounts = false
    /// The batch that was sent last, and is not settled.
    private var batch: [PendingDelivery] = []
    /// The secret after which the next batch goes on, so that one which is written all the time keeps nobody waiting.
    private var last: UInt64 = 0
    /// Whether more is likely to wait behind the last batch.
    private var wasFull = false
    /// Secrets that do not open. They wait for the next session; the region's lag shows it.
    private var unreadable: Set<UInt64> = []

    /// Notes in this cluster's state by what the region remembers. Who sends after that has read all that was sent, and settled, in earlier sessions.
    ///
    /// - Parameter log: That of a leader's task; nil for the cluster's own.
    init(_ start: SessionStart, to region: String, of home: HomeCluster, through log: (any ReplicatedLog)? = nil) async throws {
        self.home = home
        self.region = region
        session = start.number
        accounts = AccountsOutbox(to: region, of: home)
        if let refusal = RegionRefusal(try await home.change(.changeHistory(of: region, to: start.history), through: log)) { throw refusal }
    }

    /// The next batch, with open values; nil when nothing waits. Rests first, unless the last one was full: what changes meanwhile goes together, and
    /// costs each cluster one entry of its log.
    mutating func next() async throws -> Delivery? {
        if !wasFull, !wasAccounts { try await Task.sleep(for: Self.pause) }
        // Accounts first: a replica needs its own.
        let question = try await accounts.next(mayBegin: !wasAccounts)
        wasAccounts = question != nil
        if let question { return Delivery(session: session, subject: .accounts, batch: question.encode()) }
        return try nextSecrets().map { Delivery(session: session, batch: $0) }
    }

    private mutating func nextSecrets() throws -> SecretBytes? {
        var pending = try home.store.pendingDeliveries(to: region, after: last)
        if pending.isEmpty, last > 0 { pending = try home.store.pendingDeliveries(to: region, after: 0) }
        last = pending.last?.number ?? 0
        batch = []
        var copies: [SecretCopy<SecretBytes>] = []
        for delivery in pending where !unreadable.contains(delivery.number) {
            do {
                copies.append(try home.secrets.open(delivery))
                batch.append(delivery)
            } catch {
                unreadable.insert(delivery.number)
                home.logger.error("a secret cannot be read for its replica", metadata: ["region": "\(region)", "error": "\(error)"])
            }
        }
        let bytes = copies.isEmpty ? nil : copies.encode()
        wasFull = batch.count > Limits.deliveriesPerBatchMax / 2 || (bytes?.count ?? 0) > Self.fullByteCount
        return bytes
    }

    /// Notes what came of the batch.
    mutating func settle(_ answer: ByteBuffer, through log: (any ReplicatedLog)? = nil) async throws {
        if accounts.awaitsAnswer { return try accounts.settle(answer) }
        let results = try [DeliveryResult](decoding: answer)
        guard results.count == batch.count else { throw DecodingFailure.unknownValue }
        guard !batch.isEmpty else { return }
        let settlements = zip(batch, results).map { Settlement($0, $1) }
        batch = []
        if let refusal = RegionRefusal(try await home.change(.settle(region: region, settlements), through: log)) { throw refusal }
    }
}
