internal import CommandLine
internal import Crypto
internal import LMDB
internal import Providers
internal import SignIn
internal import State

/// The sign-in settings, providers and receivers that each file has last declared. Where the region has less than that,
/// somebody has narrowed it by hand, and no file may give it back.
struct AppliedSettings: Codable, Equatable {
    /// Replaces what is recorded about one section of one file.
    enum Update: Codable, Equatable {
        /// Nil settings delete the record.
        case signIn(SignInSettings?, file: String)
        /// - Parameter names: Each provider's ``ProviderSettings/name``.
        case providers(names: [String], file: String)
        case receivers(names: [String], file: String)
    }

    fileprivate static let signInPrefix = "sign-in/"
    fileprivate static let providersPrefix = "providers/"
    fileprivate static let receiversPrefix = "receivers/"

    /// The settings of sign-in, by file.
    var signIn: [String: SignInSettings] = [:]
    /// The names of the providers, by file.
    var providers: [String: [String]] = [:]
    /// The names of the receivers, by file.
    var receivers: [String: [String]] = [:]

    func hasProvider(named name: String) -> Bool { providers.values.contains { $0.contains(name) } }
    func hasReceiver(named name: String) -> Bool { receivers.values.contains { $0.contains(name) } }

    /// Returns the present settings, plus what `declared` would give back of those that were `applied`.
    static func settings(_ applied: SignInSettings, restoredBy declared: SignInSettings, over present: SignInSettings)
        -> SignInSettings
    {
        var restored = present
        func restore<Value: Equatable>(_ setting: WritableKeyPath<SignInSettings, Value>) {
            if declared[keyPath: setting] == applied[keyPath: setting] {
                restored[keyPath: setting] = applied[keyPath: setting]
            }
        }
        restore(\.groupsClaim)
        restore(\.nameClaim)
        restore(\.asksUserinfo)
        for list in [\SignInSettings.mfaAmr, \.mfaAcr, \.scopes] {
            restored[keyPath: list] += declared[keyPath: list].filter {
                applied[keyPath: list].contains($0) && !present[keyPath: list].contains($0)
            }
        }
        restored.sessionSeconds = max(present.sessionSeconds, min(declared.sessionSeconds, applied.sessionSeconds))
        return restored
    }
}

extension AppliedSettings {
    init(_ store: StateStore) throws {
        var sections: [String: SecretBytes] = [:]
        try store.environment.read { txn in
            try store.scan(AppliedSection.all, in: txn) { key, section in
                sections[String(decoding: key.suffix, as: UTF8.self)] = SecretBytes(utf8: section.json)
                return .continue
            }
        }
        func valuesByFile<Value: Decodable>(_ prefix: String) throws -> [String: Value] {
            var values: [String: Value] = [:]
            for (name, json) in sections where name.hasPrefix(prefix) {
                values[String(name.trimmingPrefix(prefix))] = try JSONText.value(Value.self, from: json)
            }
            return values
        }
        self.init(
            signIn: try valuesByFile(Self.signInPrefix), providers: try valuesByFile(Self.providersPrefix),
            receivers: try valuesByFile(Self.receiversPrefix))
    }
}

extension AppliedSettings.Update {
    var sectionName: String {
        switch self {
        case .signIn(_, let file): AppliedSettings.signInPrefix + file
        case .providers(_, let file): AppliedSettings.providersPrefix + file
        case .receivers(_, let file): AppliedSettings.receiversPrefix + file
        }
    }

    func command() throws(CommandFailure) -> SetAppliedSection {
        let json: [UInt8]? =
            switch self {
            case .signIn(let settings, _): settings.map { JSONText.bytes($0) }
            case .providers(let names, _), .receivers(let names, _): names.isEmpty ? nil : JSONText.bytes(names)
            }
        guard sectionName.utf8.count <= AppliedSection.nameByteCountMax, json?.count ?? 0 <= AppliedSection.byteCountMax
        else { throw CommandFailure("the section is too large to be recorded; shorten it") }
        return SetAppliedSection(name: sectionName, json: json.map { String(decoding: $0, as: UTF8.self) })
    }
}
