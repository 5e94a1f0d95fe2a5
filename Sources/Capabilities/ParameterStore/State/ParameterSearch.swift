internal import ByteCodec
internal import LMDB
internal import Secrets
internal import State

/// One page of a search by name, which is filled in short steps.
///
/// Unlike a ``ParameterWalk`` it goes on until the page is full, so the length of a page tells nothing of parameters that the caller cannot see.
struct ParameterSearch: Sendable {
    struct Folder: Equatable, Sendable {
        /// With its last slash.
        let name: String
        var count: Int64
    }

    /// In about a tenth of a microsecond.
    private enum Effort {
        static let step = 40_000
        static let look = 2
        static let open = 150
    }

    private static let arnWord = Array("parameter".utf8)

    private let account: AccountID
    private let prefix: [UInt8]
    private let part: NamePart
    private let hasFolders: Bool
    private let limit: Int

    private(set) var records: [ParameterRecord] = []
    private(set) var folders: [Folder] = []
    /// Where the next page begins; nil on the last one.
    private(set) var cursor: String?
    private(set) var isDone = false
    /// The keys before this one are done with. It lacks the account.
    private var position: [UInt8]
    private var effortLeft = 0

    init(in account: AccountID, prefix: String, text: String, hasFolders: Bool, limit: Int, from cursor: String?) {
        (self.account, self.hasFolders, self.limit) = (account, hasFolders, limit)
        self.prefix = Array((prefix.utf8.first == ParameterName.slash ? prefix : "/" + prefix).utf8)
        part = NamePart(text)
        position = Array((cursor ?? "").utf8)
    }

    /// Goes on in a read transaction of its own, until the page is complete or the step has used up its effort.
    ///
    /// - Parameters:
    ///   - reach: The caller has no right beyond it: see ``CallerPolicies/reach(of:)``.
    ///   - isVisible: Nil if the caller sees all. Then a folder's parameters are counted by their keys.
    mutating func step(within reach: Set<[UInt8]>, of store: StateStore, where isVisible: ((ParameterRecord) throws -> Bool)?) throws {
        effortLeft = Effort.step
        let accountKey = StateKeys.account(account).array
        try store.environment.read { txn in
            for range in Self.ranges(within: reach, under: prefix) where position.starts(with: range) || position.lexicographicallyPrecedes(range) {
                let start = accountKey + range
                try store.tables.parameters.raw.forEach(prefix: start.span.bytes, from: .at(accountKey + position), in: txn) { row, sealed in
                    let key = row.extracting(accountKey.count...).withUnsafeBytes { [UInt8]($0) }
                    position = key
                    guard effortLeft > 0 else { return .stop }
                    try visit(key, isVisible) { try store.parameter(sealed: sealed, at: row) }
                    position.append(0)
                    return isDone ? .stop : .continue
                }
                if isDone || effortLeft <= 0 { return }
            }
            isDone = true
        }
    }

    /// What the keys begin with that need be looked at, in the order of the table.
    static func ranges(within reach: Set<[UInt8]>, under prefix: [UInt8]) -> [[UInt8]] {
        let granted = reach.filter { $0.starts(with: Self.arnWord) || Self.arnWord.starts(with: $0) }.map { Array($0.dropFirst(Self.arnWord.count)) }
        let common = granted.compactMap { $0.starts(with: prefix) ? $0 : prefix.starts(with: $0) ? prefix : nil }
        return common.map { Array($0.prefix(ParameterID.keptByteCount)) }.sorted { $0.lexicographicallyPrecedes($1) }
    }

    private mutating func visit(_ key: [UInt8], _ isVisible: ((ParameterRecord) throws -> Bool)?, open: () throws -> ParameterRecord) throws {
        effortLeft -= Effort.look
        let isCut = key.count > ParameterID.keptByteCount && key[ParameterID.keptByteCount] == UInt8(ascii: "~")
        guard isCut || matches(key) else { return }
        let slash = hasFolders ? key.dropFirst(prefix.count).firstIndex(of: ParameterName.slash) : nil
        var record: ParameterRecord?
        if isCut || slash == nil || isVisible != nil {
            effortLeft -= Effort.open
            let opened = try open()
            guard matches(Array(opened.id.name.path.utf8)), try isVisible?(opened) ?? true else { return }
            record = opened
        }
        if let slash, folders.last?.name.utf8.elementsEqual(key[...slash]) == true {
            folders[folders.count - 1].count += 1
        } else if records.count + folders.count == limit {
            (cursor, isDone) = (String(decoding: key, as: UTF8.self), true)
        } else if let slash {
            folders.append(Folder(name: String(decoding: key[...slash], as: UTF8.self), count: 1))
        } else if let record {
            records.append(record)
        }
    }

    private func matches(_ name: [UInt8]) -> Bool { name.starts(with: prefix) && name.withUnsafeBytes(part.occurs) }
}
