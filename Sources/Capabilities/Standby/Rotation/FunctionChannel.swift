internal import ByteCodec
internal import Crypto
internal import LMDB
internal import NIOCore
internal import RegionLinks
internal import Replicas
package import Rotation
internal import State

/// Copies the functions that rotate a rule's secrets to the standby. It sends the list of their versions, and then the
/// settings and code of each function that the standby asks for.
struct FunctionChannel: DeliveryChannel {
    static let kind = Delivery.Kind.functions
    private static let scanIntervalMin = Duration.seconds(1)
    /// How often an unchanged list is sent again, so that the standby retries what it could not store.
    private static let resendInterval = Duration.seconds(15)

    /// The function that is being sent.
    private struct Transfer {
        let export: FunctionExport
        let code: CodeID?
        /// Set once the standby has asked for the code.
        var upload: CodeID?
        var nextPart: UInt16 = 0
    }

    private let region: String
    private let store: StateStore
    private let runtime: any RegionRuntime
    /// The list that was last sent; nil at the start of a session.
    private var entries: [FunctionRequest.Entry]?
    private var scannedIndex: UInt64?
    private var nextScanAt: ContinuousClock.Instant
    private var resendAt: ContinuousClock.Instant
    /// The position of the list's next page; nil if all pages are sent.
    private var pageStart: Int?
    private var neededKeys: [FunctionKey] = []
    private var transfer: Transfer?

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        store = localCluster.store
        runtime = localCluster.runtime
        nextScanAt = runtime.now
        resendAt = runtime.now
    }

    mutating func nextRequest() async throws -> SecretBytes? {
        while transfer == nil, let key = neededKeys.popLast() {
            transfer = try export(key).map { Transfer(export: $0.export, code: $0.code) }
        }
        if transfer != nil { return try nextTransferRequest()?.encodeAsSecretBytes() }
        if pageStart == nil { try await refreshList() }
        guard let start = pageStart, let entries else { return nil }
        let page = entries[start...].prefix(StateLimits.deliveriesPerBatchMax)
        pageStart = page.endIndex < entries.count ? page.endIndex : nil
        return FunctionRequest.list(Array(page), after: entries[..<start].last?.key, isLast: pageStart == nil)
            .encodeAsSecretBytes()
    }

    mutating func handleResponse(_ response: ByteBuffer) throws {
        switch try FunctionResponse(decoding: response.readableBytesSpan) {
        case .needsFunctions(let keys):
            // Sends only what was listed, whatever the standby asks for.
            neededKeys = entries?.map(\.key).filter(Set(keys).contains) ?? []
        case .needsCode(let upload):
            guard transfer?.upload == nil, upload.partCount == transfer?.code?.partCount else {
                throw DecodingFailure.unknownValue
            }
            transfer?.upload = upload
        case .done where transfer?.nextPart ?? 0 < transfer?.upload?.partCount ?? 0: transfer?.nextPart += 1
        case .done, .failed: transfer = nil
        }
    }

    /// Returns nil, and ends the transfer, if the function's code has been replaced meanwhile.
    private mutating func nextTransferRequest() throws -> FunctionRequest? {
        guard let transfer else { return nil }
        guard let upload = transfer.upload, let code = transfer.code, transfer.nextPart < code.partCount else {
            return .put(transfer.export, upload: transfer.upload)
        }
        guard let bytes = try store.functions.code(code, part: transfer.nextPart) else {
            self.transfer = nil
            return nil
        }
        return .putCode(transfer.export.key.account, upload: upload, part: transfer.nextPart, bytes)
    }

    /// Starts sending the list if it has changed, or is due again.
    private mutating func refreshList() async throws {
        let start = runtime.now
        let previousEntries = entries
        if start >= nextScanAt, case let index = try store.committedIndex(), index != scannedIndex {
            entries = try await runtime.runBlocking { [self] in try scan() }
            scannedIndex = index
            // Limits scanning to 2% of the session's time.
            nextScanAt = runtime.now + max(Self.scanIntervalMin, (runtime.now - start) * 50)
        }
        guard entries != previousEntries || start >= resendAt && entries?.isEmpty == false else { return }
        pageStart = 0
        // The target refuses the functions of ordinary replicas until it has heard of the switch-over.
        resendAt =
            runtime.now
            + (try store.standby.activeSwitchOver()?.target == region ? Self.scanIntervalMin : Self.resendInterval)
    }

    /// Lists the functions that the standby must have now, with their versions.
    func scan() throws -> [FunctionRequest.Entry] {
        let keys = try store.functions.list(
            toCopyTo: region, isSwitchingOver: try store.standby.activeSwitchOver()?.target == region)
        // An older region would rotate a login and leave a part of it behind. Without the function, it does neither.
        let supportsFollowers = try store.replicas.level(ofRegion: region) ?? .v0_1 >= .v0_14
        return try keys.filter { try supportsFollowers || !store.functions.needsCurrentRunner($0) }
            .compactMap { key in try export(key).map { .init(key: key, version: $0.export.version) } }
    }

    private func export(_ key: FunctionKey) throws -> (export: FunctionExport, code: CodeID?)? {
        try store.functions.export(key) { keyID, name in
            try store.environment.read { txn in
                try store.standby.keyName(of: keyID, named: name, for: key.account, in: txn)
            }
        }
    }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        let receiver = FunctionReceiver(region: region, session: session, localCluster: localCluster)
        return ByteBuffer(bytes: try await receiver.answer(try FunctionRequest(decoding: request.bytes)).encode())
    }
}

extension FunctionQueries {
    /// Lists the functions of a rule's secrets and, for a switch-over, those of all secrets that it moves.
    package func list(toCopyTo region: String, isSwitchingOver: Bool) throws -> [FunctionKey] {
        let rules = try store.standby.records(.outgoing).first { $0.region == region }
        return try list { number, txn in
            guard let row = try store.replicas.replicationRow(of: number, in: txn) else { return false }
            if isSwitchingOver, try store.switchOver.movesRotation(of: number, row, to: region, in: txn) { return true }
            return row.replication.replicas.contains {
                $0.region == region && ($0.isRuleReplica || rules?.covers(row.resource) == true)
            }
        }
    }
}
