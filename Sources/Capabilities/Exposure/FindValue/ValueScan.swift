internal import ByteCodec
internal import Encodings
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Rotation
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
        /// True if the version is not current, but the database still accepts its login; otherwise nil.
        let loginWorks: Bool?
    }

    struct Omission: Codable {
        let subject: String
        let reason: String
        /// Whether the cause is an error in reading the state.
        var isFailure = false
    }

    var matches: [Match] = []
    var notSearched: [Omission] = []
    var searchedVersions = 0
    /// The paired regions, which hold values of their own. Set only in the last part.
    var otherRegions: [String]?
    /// Sentences that say what the node searches, and what it does not. Set only in the last part.
    var coverage: [String]?
}

/// Decrypts every version of every secret and parameter, and looks for a value in it. Blocks its thread.
///
/// Each resource is loaded in a read transaction of its own, so a scan neither keeps old pages of the state alive nor
/// holds more than one resource in memory.
struct ValueScan {
    private static let resourcesPerPart = 100
    /// Bounds the output for an input that is part of nearly every value.
    private static let listedCountMax = 10_000

    /// Ends the scan at the limit of results, or when the command has disconnected.
    private struct Stopped: Error {}

    private let store: StateStore
    private let matcher: ValueMatcher
    /// Takes each part of the result. Returns false if the command has disconnected.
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
            try scan("the remaining secrets") { try $0.scanSecrets() }
            try scan("the remaining parameters") { try $0.scanParameters() }
            try scan("replaced secrets") { try $0.scanReplacedSecrets() }
            try scan("replaced parameters") { try $0.scanReplacedParameters() }
        } catch {
            part.notSearched.append(
                .init(subject: "the rest", reason: "\(Self.listedCountMax) results are the limit; give a longer value"))
        }
        part.otherRegions = try store.pairedClusters().map(\.name)
        part.coverage = [
            "The search covers all secrets and parameters of this region. It finds \(ValueMatcher.coverage).",
            "It does not cover hexadecimal, compressed, hashed or encrypted copies, backups, tags, descriptions or "
                + "the variables of functions.",
        ]
        _ = send(part)
    }

    /// Runs `body`, and reports its error as an omission of `subject`.
    ///
    /// - Throws: Only ``Stopped``.
    private mutating func scan(_ subject: String, _ body: (inout Self) throws -> Void) throws {
        do { try body(&self) } catch let error where !(error is Stopped) {
            part.notSearched.append(.init(subject: subject, reason: "reading failed (\(error))", isFailure: true))
            try countResult()
        }
    }

    private mutating func scanSecrets() throws {
        let store = store
        try store.exposure.forEachRowKey(of: store.tables.secrets) { key in
            try scan("the secret \(StateKeys.describe(key))") {
                try $0.search(
                    try store.environment.read { txn in
                        guard let record = try store.secrets.record(row: key, in: txn) else { return nil }
                        return try ValueHistory(record, in: store, txn)
                    })
            }
        }
    }

    private mutating func scanParameters() throws {
        let store = store
        try store.exposure.forEachRowKey(of: store.tables[.parameters]) { key in
            try scan("the parameter \(StateKeys.describe(key))") {
                let parameter: DecryptedParameter? = try store.environment.read { txn in
                    guard let id = try store.parameters.id(at: key, in: txn) else { return nil }
                    return try store.parameters.decryptedParameter(id, in: txn)
                }
                try $0.search(parameter.map { ValueHistory($0, in: store.scope) })
            }
        }
    }

    /// Scans the secrets that another region has overwritten or removed, and that an operator can still restore.
    private mutating func scanReplacedSecrets() throws {
        let store = store
        for replaced in try store.replicas.replacedSecrets() {
            try scan("the replaced secret \(store.secrets.arn(of: replaced.record))") {
                let history = try store.environment.read { txn in try ValueHistory(replaced.record, in: store, txn) }
                try $0.search(history, replacedBy: replaced.region)
            }
        }
    }

    private mutating func scanReplacedParameters() throws {
        let store = store
        var parameters: [ReplacedParameter] = []
        try store.replicas.forEachReplacedParameter {
            parameters.append($0)
            return .continue
        }
        for replaced in parameters {
            try scan("the replaced parameter \(replaced.parameter.id.arn(in: store.scope))") {
                let parameter = try store.environment.read { txn in
                    try store.parameters.decryptedParameter(replaced.parameter, in: txn)
                }
                try $0.search(ValueHistory(parameter, in: store.scope), replacedBy: replaced.region)
            }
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
            let matches = matcher.matches(in: value, isStringList: version.isStringList)
            let loginWorks = try !matches.isEmpty && !version.isCurrent && hasWorkingLogin(version, of: history)
            for (path, kind) in matches {
                try countResult()
                part.matches.append(
                    .init(
                        arn: history.arn, account: history.account.description, name: history.name, version: version.id,
                        labels: version.labels, isCurrent: version.isCurrent && region == nil,
                        createdAt: UTCTime(millisecondsSince1970: version.createdAt.millisecondsSince1970).text,
                        member: path.isEmpty ? nil : path, match: kind, note: note, loginWorks: loginWorks ? true : nil)
                )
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

    private func hasWorkingLogin(_ version: ValueHistory.Version, of history: ValueHistory) throws -> Bool {
        guard
            try store.exposure.loginKind(of: history.arn) == .shared
                || store.exposure.owner(ofFollower: history.arn) != nil
        else { return false }
        let known = AccessedVersions(versionIDs: [version.id], lastAccessedAt: version.createdAt)
        return try store.exposure.exposedValue(history.arn, known).map { $0.state <= .previousLogin } == true
    }

    private mutating func countResult() throws {
        guard listedCount < Self.listedCountMax else { throw Stopped() }
        listedCount += 1
    }
}
