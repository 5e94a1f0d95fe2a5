internal import CommandLine
internal import Crypto
internal import LMDB
internal import Providers
internal import SignIn
internal import State

/// The sign-in settings and providers that files have last declared. Where the region admits less than that, somebody
/// has narrowed it by hand, and no file may give it back.
struct AppliedSettings: Codable, Equatable {
    /// Replaces what is recorded about one section.
    enum Update: Codable, Equatable {
        case signIn(SignInSettings)
        /// - Parameter names: Each provider's ``ProviderSettings/name``.
        case providers(names: [String], file: String)
    }

    fileprivate static let signInName = "sign-in"
    fileprivate static let providersPrefix = "providers/"

    var signIn: SignInSettings?
    /// The names of the providers, by file.
    var providers: [String: [String]] = [:]

    func hasProvider(named name: String) -> Bool { providers.values.contains { $0.contains(name) } }

    /// Returns the present settings, plus what `declared` would give back of the settings that were last applied.
    func restoredSettings(by declared: SignInSettings, over present: SignInSettings) -> SignInSettings {
        guard let applied = signIn else { return present }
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
        self.init(signIn: try sections[Self.signInName].map { try JSONText.value(SignInSettings.self, from: $0) })
        for (name, json) in sections where name.hasPrefix(Self.providersPrefix) {
            providers[String(name.trimmingPrefix(Self.providersPrefix))] = try JSONText.value([String].self, from: json)
        }
    }
}

extension AppliedSettings.Update {
    var sectionName: String {
        switch self {
        case .signIn: AppliedSettings.signInName
        case .providers(_, let file): AppliedSettings.providersPrefix + file
        }
    }

    func command() throws(CommandFailure) -> SetAppliedSection {
        let json: [UInt8]? =
            switch self {
            case .signIn(let settings): JSONText.bytes(settings)
            case .providers(let names, _): names.isEmpty ? nil : JSONText.bytes(names)
            }
        guard sectionName.utf8.count <= AppliedSection.nameByteCountMax, json?.count ?? 0 <= AppliedSection.byteCountMax
        else { throw CommandFailure("the section is too large to be recorded; shorten it") }
        return SetAppliedSection(name: sectionName, json: json.map { String(decoding: $0, as: UTF8.self) })
    }
}
