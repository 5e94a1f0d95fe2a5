internal import API
internal import AccessGrants
internal import Backups
internal import CommandLine
internal import Notifications
internal import Providers
internal import SignIn

/// The section `sign-in`, whose keys are the flags of `conclave sign-in enable`.
struct DeclaredSignIn: DeclaredItem {
    var settings: SignInSettings
    var connection: ProviderConnectionSettings
    var isPublicClient: Bool
    /// The client secret's SHA-256 in hexadecimal; nil if there is none, or it is unknown. Never print it.
    var secretDigest: String?
}

extension DeclaredSignIn {
    static let keys = [
        "issuer", "client-id", "public-url", "public-client", "scope", "groups-claim", "name-claim", "userinfo",
        "mfa-amr", "mfa-acr", "session-limit", "allow-host", "ca",
    ]

    init(_ section: MappingReader) throws {
        settings = SignInSettings(
            issuer: try section.requiredText("issuer"), clientId: try section.requiredText("client-id"),
            publicUrl: SignInSettings.origin(of: try section.requiredText("public-url")))
        if section.has("scope") { settings.scopes = try ["openid"] + section.texts("scope").filter { $0 != "openid" } }
        settings.groupsClaim = try section.text("groups-claim") ?? settings.groupsClaim
        settings.nameClaim = try section.text("name-claim")
        settings.asksUserinfo = try section.flag("userinfo")
        settings.mfaAmr = try section.texts("mfa-amr")
        settings.mfaAcr = try section.texts("mfa-acr")
        if let seconds = try section.seconds("session-limit", max: 86_400) { settings.sessionSeconds = Int(seconds) }
        do { try settings.validate(allowsShortSessions: false) } catch { throw section.failure(error.description) }
        connection = try ProviderSettings(section).connection
        isPublicClient = try section.flag("public-client")
    }

    var key: [UInt8] { [] }
    var label: String { "sign-in" }

    var terms: [Field] {
        [
            Field("issuer", settings.issuer), Field("client-id", settings.clientId),
            Field("public-url", settings.publicUrl), Field("public-client", flag: isPublicClient),
            Field("scope", list: settings.scopes), Field("groups-claim", settings.groupsClaim),
            Field("name-claim", settings.nameClaim), Field("userinfo", flag: settings.asksUserinfo),
            Field("mfa-amr", list: settings.mfaAmr), Field("mfa-acr", list: settings.mfaAcr),
            Field("session-limit", DurationText.text(Int64(settings.sessionSeconds))),
            Field("allow-host", list: connection.hosts), Field(certificates: connection.authorities),
        ].compactMap { $0 }
    }
}

/// An entry of `providers`, whose keys are the flags of `conclave operator provider allow`.
extension ProviderSettings: DeclaredItem {
    static let keys = ["issuer", "keys-url", "every", "allow-host", "ca"]

    init(_ entry: MappingReader) throws {
        self.init(
            issuer: try entry.requiredText("issuer"),
            connection: .init(hosts: Set(try entry.texts("allow-host")).sorted(), authorities: try entry.certificates())
        )
        keysUrl = try entry.text("keys-url")
        refreshSeconds = try entry.seconds("every", max: 86_400) ?? refreshSeconds
        if let validationError { throw entry.failure(validationError) }
    }

    var key: [UInt8] { Array(name.utf8) }
    var label: String { "provider \(name)" }

    var terms: [Field] {
        [
            Field("issuer", issuer), Field("keys-url", keysUrl), Field("every", DurationText.text(refreshSeconds)),
            Field("allow-host", list: connection.hosts), Field(certificates: connection.authorities),
        ].compactMap { $0 }
    }
}

/// The section `snapshot-schedule`, whose keys are the flags of `conclave operator snapshot schedule`.
extension ScheduleSettings: DeclaredItem {
    static let keys = ["every", "keep", "continuous"]

    init(_ section: MappingReader) throws {
        guard let seconds = try section.seconds("every", max: Self.intervalSecondsMax) else {
            throw section.failure("'every' is missing")
        }
        guard let count = UInt32(try section.text("keep") ?? "\(Self.keptCountDefault)"), count > 0 else {
            throw section.failure("'keep' is a number of snapshots, at least 1", at: "keep")
        }
        self.init(
            intervalSeconds: UInt32(seconds), keptCount: count,
            isContinuous: try section.flag("continuous", default: true))
    }

    var key: [UInt8] { [] }
    var label: String { "snapshot-schedule" }

    var terms: [Field] {
        [
            Field("every", DurationText.text(Int64(intervalSeconds))), Field("keep", "\(keptCount)"),
            Field("continuous", flag: isContinuous, default: true),
        ].compactMap { $0 }
    }
}

/// An entry of `receivers`, whose keys are the arguments of `conclave notify add`.
extension ReceiverSettings: DeclaredItem {
    static let keys = ["name", "kind", "ca"]

    init(_ entry: MappingReader) throws {
        guard let kind = Kind(rawValue: try entry.requiredText("kind")) else {
            throw entry.failure("'kind' is one of \(Kind.allCases.map(\.rawValue).joined(separator: ", "))", at: "kind")
        }
        self.init(name: try entry.requiredText("name"), kind: kind, caCertificates: try entry.certificates())
        guard hasValidName else { throw entry.failure("'name' has 1 to 64 letters, digits, '-' or '_'", at: "name") }
    }

    var key: [UInt8] { Array(name.utf8) }
    var label: String { "receiver \(name)" }
    var terms: [Field] { [Field("kind", kind.rawValue), Field(certificates: caCertificates)].compactMap { $0 } }
    var fields: [Field] { [Field("name", name)].compactMap { $0 } + terms }
}
