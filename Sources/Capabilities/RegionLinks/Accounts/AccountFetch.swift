internal import ByteCodec
internal import LMDB
package import NIOCore
internal import PeerLinks
internal import Replicas
package import State

/// Fetches one account from a following region into its restored home, page by page. The identities replace the local
/// ones in one log entry, and only if no local change is lost.
///
/// A request is `account | last row key | number of root keys received`, and a response
/// `optional (optional version | part)`. The response is nil unless the account follows the caller there.
package struct AccountFetch: Sendable {
    private let account: AccountID
    private let region: String
    private let takesNewer: Bool
    private let localCluster: LocalClusterContext
    private let id: UInt64
    private var lastRowKey: [UInt8] = []
    private var rootKeyCount: UInt32 = 0
    private var version: AccountVersion?
    private var takesRows = false
    private var isDone = false

    /// - Parameter takesNewer: If false, takes only the deactivations of root keys.
    package init(_ account: AccountID, from region: String, takesNewer: Bool, into localCluster: LocalClusterContext) {
        self.account = account
        self.region = region
        self.takesNewer = takesNewer
        self.localCluster = localCluster
        var random = localCluster.runtime.makeRandomGenerator()
        id = random.next()
    }

    /// Returns nil once the account is fetched.
    package func nextRequest() -> [UInt8]? {
        guard !isDone else { return nil }
        var request: [UInt8] = []
        request.write(account)
        request.write(field: lastRowKey)
        request.write(rootKeyCount)
        return request
    }

    package mutating func handleResponse(_ response: ByteBuffer) async throws {
        let store = localCluster.store
        let page = try ByteReader.decode(response.readableBytesSpan) {
            reader throws(DecodingFailure) -> PlaintextAccountPart? in
            guard try reader.flag() else { return nil }
            return try reader.plaintextAccountPart(version: try reader.read())
        }
        guard var part = try page?.wrapped(for: account, store.keyring),
            try store.sharedAccounts.home()?.region == store.scope.region
        else { return isDone = true }
        if part.isFirst {
            version = part.version
            takesRows =
                try takesNewer
                && store.environment.read { try store.sharedAccounts.canTake(version, of: account, in: $0) }
        }
        guard part.version == version else { throw RegionRefusal.sessionEnded }
        lastRowKey = part.rows.last?.key ?? lastRowKey
        rootKeyCount += UInt32(part.rootKeys.count)
        isDone = part.isLast
        if !takesRows { part.rows = [] }
        if !takesNewer {
            part.rootKeys = try part.rootKeys.filter { try !$0.isActive && store.accessKey($0.id) != nil }
        }
        guard takesRows || !part.rootKeys.isEmpty else { return }
        let command = AccountsCommand.takePart(part, from: region, fetchID: takesRows ? id : nil)
        guard try await localCluster.commit(command, in: account) == .deliveries([.done]) else {
            throw DeliveryResult.incomplete
        }
    }

    /// Handles a request in the following region. Writes nothing.
    package static func answer(_ request: RawSpan, from region: String, in store: StateStore) throws -> ByteBuffer {
        let (account, lastRowKey, rootKeyCount) = try ByteReader.decode(request) {
            reader throws(DecodingFailure) -> (AccountID, [UInt8], UInt32) in
            (try reader.account(), try reader.field(max: StateLimits.identityKeyBytesMax), try reader.number())
        }
        var page: PlaintextAccountPart?
        if try store.sharedAccounts.home()?.region == region,
            try store.environment.read({ try store.standby.isAccount(account, sharedWith: region, in: $0) })
        {
            let rows = try (store.identities(of: account, after: 0)?.changedRows ?? []).filter {
                ChangeIdentities.isShared($0.key) && lastRowKey.lexicographicallyPrecedes($0.key)
            }.map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
            // The active root keys of this region's operator never leave it.
            let rootKeys = try store.accessKeys().filter { key in
                try key.account == account
                    && (!key.isActive || store.environment.read { try store.sharedAccounts.followsHome(key, in: $0) })
            }
            let version = try store.environment.read { try store.sharedAccounts.accountVersion(of: account, in: $0) }
            var part = AccountPart.split(rows, Array(rootKeys.dropFirst(Int(rootKeyCount))), version: version)[0]
            part.isFirst = lastRowKey.isEmpty && rootKeyCount == 0
            page = try PlaintextAccountPart(part, of: account, store.keyring)
        }
        var response = ByteBuffer()
        response.write(optional: page) {
            $0.write(raw: $1.version.encoded)
            $0.write($1)
        }
        return response
    }
}
