internal import API
internal import Crypto
internal import NIOCore
internal import RotationClient
internal import Secrets
internal import State

/// The secrets that one caller may read. It omits the others silently, as a search does, and reads none twice.
struct ReadableSecrets {
    /// How many names of a folder are searched for a bare password's siblings. It also keeps the call's audit record,
    /// which lists every value, within its size limit.
    static let namesMax = 400

    private let call: Call
    private var values: [String: SecretBytes?] = [:]
    /// Whether a listing has stopped at its limit.
    private(set) var isTruncated = false

    init(_ call: Call) { self.call = call }

    /// Runs a step of the call on its event loop.
    func perform<Value: Sendable>(_ step: @escaping @Sendable (Call) throws -> Reply<Value>) async throws -> Value {
        try await call.eventLoop.submit { [call] in try step(call) }.get().value
    }

    /// - Throws: GetSecretValue's error.
    mutating func require(_ id: String) async throws -> DecryptedValue {
        let value = try await perform {
            try $0.services.authorizer.value(ofSecret: id, VersionSelector(label: .current), $0)
        }
        if value.stored.arn.account == call.account { values[value.stored.arn.name.rawValue] = value.bytes }
        return value
    }

    /// Returns nil if the secret is missing, or the caller may not read it.
    mutating func find(_ id: String) async throws -> DecryptedValue? {
        do { return try await require(id) } catch let error as APIError where error.code.jsonForm.status < 500 {
            return nil
        }
    }

    /// Returns the first of the secrets that is kept from the caller. A deleted one does not count.
    mutating func firstUnreadable(of names: [String]) async throws -> String? {
        for name in names {
            do { _ = try await require(name) } catch let error as APIError where error.code.jsonForm.status < 500 {
                guard [.resourceNotFound, .invalidRequest].contains(error.code) else { return name }
            }
        }
        return nil
    }

    mutating func values(of names: [String]) async throws -> NamedValues {
        for name in names where values[name] == nil { values[name] = .some(try await find(name)?.bytes) }
        return NamedValues(names.compactMap { name in values[name]?.map { (name, $0) } })
    }

    /// Returns the names in the folder of `name`, without its subfolders.
    mutating func namesInFolder(of name: String) async throws -> [String] {
        var query = NameQuery(account: call.account, prefix: name.folder, text: "")
        query.folderGrouping = .folders
        query.limit = Self.namesMax
        let scan = NameScan(query, in: SecretNameIndex(includesScheduled: false), from: [], through: call.items)
        let page = try await perform { try $0.searchSecrets(scan, of: nil) }
        if page.nextCursor != nil { isTruncated = true }
        return page.records.map(\.name.rawValue)
    }
}

extension String {
    /// A secret's name up to and including its last slash.
    var folder: String { lastIndex(of: "/").map { String(self[...$0]) } ?? "" }
}
