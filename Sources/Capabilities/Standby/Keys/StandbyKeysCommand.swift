internal import ByteCodec
internal import KMS
internal import LMDB
internal import Replicas
internal import State

/// The commands of ``StandbyKeysChannel``. They ignore the mutation's account.
enum StandbyKeysCommand: Equatable, Sendable {
    /// Stores the result of comparing this region's keys with those of its standby.
    case storeOutgoingReport(region: String, KeyReport)
    /// Stores the report that the primary `region` has sent.
    case storeIncomingReport(region: String, session: UInt64, KeyReport)
    /// Delivers the rule's replicas of these resources again, because their keys have changed.
    case requeue(region: String, resourceNumbers: [UInt64])
    /// Stores the keys that `region` has named: in a request of its `session`, or else in a response.
    case storeRemoteKeys(region: String, session: UInt64?, [RemoteKey])
    /// Changes the copies of `region`'s keys. Since ``FeatureLevel/v0_11``.
    case updateCopies(region: String, session: UInt64, [KeyCopyUpdate])
}

/// Encoded as `42 | case | region | members`.
extension StandbyKeysCommand: StandbyStateCommand {
    /// Numbers are never reused.
    private enum Case: UInt8 {
        case storeOutgoingReport = 1
        case storeIncomingReport = 2
        case requeue = 3
        case storeRemoteKeys = 4
        case updateCopies = 5
    }

    static let tags = [42]
    static let requeuedCountMax = 256

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        let kind: Case = try reader.enumCase()
        let region = try reader.regionName()
        self =
            switch kind {
            case .storeOutgoingReport: .storeOutgoingReport(region: region, try KeyReport(from: &reader))
            case .storeIncomingReport:
                .storeIncomingReport(region: region, session: try reader.number(), try KeyReport(from: &reader))
            case .requeue:
                .requeue(
                    region: region,
                    resourceNumbers: try reader.list(max: Self.requeuedCountMax) { reader throws(DecodingFailure) in
                        try reader.number()
                    })
            case .storeRemoteKeys:
                .storeRemoteKeys(
                    region: region, session: try reader.flag() ? try reader.number() : nil,
                    try reader.list(max: KeyComparisonRequest.keysMax, RemoteKey.init(from:)))
            case .updateCopies:
                .updateCopies(
                    region: region, session: try reader.number(),
                    try reader.list(max: KeyCopy.listCountMax, KeyCopyUpdate.init(from:)))
            }
    }

    func write(to bytes: inout [UInt8]) {
        func writeHeader(_ kind: Case, _ region: String) {
            bytes.write(UInt8(Self.tags[0]))
            bytes.write(kind.rawValue)
            bytes.write(region)
        }
        switch self {
        case .storeOutgoingReport(let region, let report):
            writeHeader(.storeOutgoingReport, region)
            bytes.write(report)
        case .storeIncomingReport(let region, let session, let report):
            writeHeader(.storeIncomingReport, region)
            bytes.write(session)
            bytes.write(report)
        case .requeue(let region, let numbers):
            writeHeader(.requeue, region)
            bytes.write(list: numbers) { $0.write($1) }
        case .storeRemoteKeys(let region, let session, let keys):
            writeHeader(.storeRemoteKeys, region)
            bytes.write(optional: session) { $0.write($1) }
            bytes.write(list: keys)
        case .updateCopies(let region, let session, let updates):
            writeHeader(.updateCopies, region)
            bytes.write(session)
            bytes.write(list: updates) { $1.encode(to: &$0) }
        }
    }

    var requiresConfirmedTime: Bool { false }
    /// A refusal would end the delivery session, which also carries revocations.
    var lowDiskExemption: Revocation? { .pairedLink }

    func effects(in schema: Schema) -> CommandEffects {
        switch self {
        case .storeOutgoingReport, .storeIncomingReport, .requeue: .none
        // Authorization caches remote keys like local ones, and reads them without waiting for a commit.
        case .storeRemoteKeys, .updateCopies:
            CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
        }
    }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
        return .done
    }
}

extension Transition {
    fileprivate mutating func execute(_ command: StandbyKeysCommand, in txn: inout WriteTransaction) throws {
        switch command {
        case .storeOutgoingReport(let region, let report):
            _ = try requireRegion(region, in: txn)
            try put(report, at: KeyReport.key(.outgoing, of: region), in: &txn)
        case .storeIncomingReport(let region, let session, let report):
            try requireCurrentSession(session: session, of: region, in: txn)
            try put(report, at: KeyReport.key(.incoming, of: region), in: &txn)
        case .requeue(let region, let numbers):
            for number in numbers {
                guard let row = try store.replicas.replicationRow(of: number, in: txn),
                    let replica = row.replication.replicas.first(where: { $0.region == region && $0.isRuleReplica })
                else { continue }
                let resource = LocalResource(number: number, id: row.resource)
                try enqueueDelivery(replica, of: resource, in: &txn)
                // ``KeyCopyTracker`` must not take an earlier failure for the result of this delivery.
                guard mutation.level >= .v0_11, replica.isWaitingForUsableKey,
                    case .primary(var replicas, let former) = row.replication,
                    let index = replicas.firstIndex(of: replica)
                else { continue }
                replicas[index].status = .inProgress
                try save(.primary(replicas, former: former), of: resource, in: &txn)
            }
        case .storeRemoteKeys(let region, let session, let keys):
            _ = try requireRegion(region, in: txn)
            if let session { try requireCurrentSession(session: session, of: region, in: txn) }
            for key in keys {
                try put(key, at: RemoteKey.key(ofAlias: key.alias, of: key.account, in: region), in: &txn)
            }
        case .updateCopies(let region, let session, let updates):
            try requireCurrentSession(session: session, of: region, in: txn)
            for update in updates {
                for (key, row) in try KeyCopies(store: store, region: region).changes(by: update, in: txn) {
                    if let row {
                        try seal(tables.regions, key: key.span.bytes, plaintext: row.span.bytes, in: &txn)
                    } else {
                        try delete(tables.regions, key: key.span.bytes, in: &txn)
                    }
                }
            }
        }
    }
}
