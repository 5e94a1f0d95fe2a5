internal import ByteCodec
internal import Encodings
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// The result of a search for a value, or of one part of it. It is also the command's JSON output.
struct ValueSearchResult: Codable {
    struct Match: Codable {
        let arn: String
        let account: String
        let name: String
        let version: String
        let labels: [String]
        let isCurrent: Bool
        let createdAt: String
        /// Nil if the match is not in a JSON member or a list item.
        let member: String?
        let match: ValueMatcher.Kind
        /// Says that the holder is deleted, replaced or a replica.
        let note: String?
    }

    struct Omission: Codable {
        let subject: String
        let reason: String
    }

    var matches: [Match] = []
    var notSearched: [Omission] = []
    var searchedVersions = 0
    /// The paired regions, which hold values of their own. Set only in the last part.
    var otherRegions: [String]?
}

/// Decrypts every version of every secret and parameter, and looks for a value in it. Blocks its thread.
///
/// Each resource is loaded in a read transaction of its own, so a scan neither keeps old pages of the state alive nor
/// holds more than one resource in memory.
struct ValueScan {
    private static let resourcesPerPart = 100
    /// Bounds the output for an input that is part of nearly every value.
    private static let listedCountMax = 10_000

    private struct Stopped: Error {}

    private let store: StateStore
    private let matcher: ValueMatcher
    /// Takes each part of the result. Returns false if nobody waits for the rest.
    private let send: (ValueSearchResult) -> Bool
    private var part = ValueSearchResult()
    private var resourceCount = 0
    private var listedCount = 0

    init(for matcher: ValueMatcher, in store: StateStore, send: @escaping (ValueSearchResult) -> Bool) {
        self.store = store
        self.matcher = matcher
        self.send = send
    }

    mutating func run() throws {
        do {
            try scanSecrets()
            try scanParameters()
            try scanReplaced()
        } catch is Stopped {
            part.notSearched.append(
                .init(subject: "the rest", reason: "\(Self.listedCountMax) results are the limit; give a longer value"))
        } catch {
            part.notSearched.append(.init(subject: "the rest", reason: "the state cannot be read (\(error))"))
        }
        part.otherRegions = try store.pairedClusters().map(\.name)
        _ = send(part)
    }

    private mutating func scanSecrets() throws {
        var start: Start<[UInt8]> = .edge
        while true {
            var rows: [[UInt8]] = []
            try store.environment.read { txn in
                try store.tables.secrets.raw.forEach(prefix: RawSpan(), from: start, in: txn) { key, _ in
                    rows.append(key.withUnsafeBytes { [UInt8]($0) })
                    return rows.count < Self.resourcesPerPart ? .continue : .stop
                }
            }
            guard let lastRow = rows.last else { return }
            for row in rows {
                try search(
                    try store.environment.read { txn in
                        guard let record = try store.record(row: row, in: txn) else { return nil }
                        return try ValueHistory(record, in: store, txn)
                    })
            }
            start = .after(lastRow)
        }
    }

    private mutating func scanParameters() throws {
        var lastRow: [UInt8]?
        repeat {
            let rows = try store.environment.read { txn in
                try store.parameters(after: lastRow, limit: Self.resourcesPerPart, in: txn)
            }
            for row in rows {
                let parameter = try store.environment.read { txn in try store.decryptedParameter(row.id, in: txn) }
                try search(parameter.map { ValueHistory($0, in: store.scope) })
            }
            lastRow = rows.last?.key
        } while lastRow != nil
    }

    /// Scans what another region has overwritten or removed, and an operator can still restore.
    private mutating func scanReplaced() throws {
        for replaced in try store.replacedSecrets() {
            let history = try store.environment.read { txn in try ValueHistory(replaced.record, in: store, txn) }
            try search(history, replacedBy: replaced.region)
        }
        var parameters: [ReplacedParameter] = []
        try store.forEachReplacedParameter {
            parameters.append($0)
            return .continue
        }
        for replaced in parameters {
            let parameter = try store.environment.read { txn in
                try store.decryptedParameter(replaced.parameter, in: txn)
            }
            try search(ValueHistory(parameter, in: store.scope), replacedBy: replaced.region)
        }
    }

    /// - Parameter history: Nil if the resource was deleted during the scan.
    private mutating func search(_ history: ValueHistory?, replacedBy region: String? = nil) throws {
        guard let history else { return }
        let note =
            region.map { "replaced by \($0)" } ?? (history.isScheduledForDeletion ? "scheduled for deletion" : nil)
            ?? history.primaryRegion.map { "replica of \($0)" }
        for version in history.versions.reversed() {
            guard let value = version.value else { continue }
            part.searchedVersions += 1
            for (path, kind) in matcher.matches(in: value, isStringList: version.isStringList) {
                try countResult()
                part.matches.append(
                    .init(
                        arn: history.arn, account: history.account.description, name: history.name, version: version.id,
                        labels: version.labels, isCurrent: version.isCurrent && region == nil,
                        createdAt: UTCTime(millisecondsSince1970: version.createdAt.millisecondsSince1970).text,
                        member: path.isEmpty ? nil : path, match: kind, note: note))
            }
        }
        if case let count = history.versions.count(where: { $0.value == nil }), count > 0 {
            try countResult()
            part.notSearched.append(
                .init(subject: history.arn, reason: "the KMS key of \(count) of its versions is deleted"))
        }
        resourceCount += 1
        guard resourceCount.isMultiple(of: Self.resourcesPerPart) else { return }
        guard send(exchange(&part, with: ValueSearchResult())) else { throw Stopped() }
    }

    private mutating func countResult() throws {
        guard listedCount < Self.listedCountMax else { throw Stopped() }
        listedCount += 1
    }
}
