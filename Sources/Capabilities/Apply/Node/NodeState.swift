internal import AccessGrants
internal import Backups
internal import Crypto
internal import Encodings
internal import Notifications
internal import Providers
internal import SignIn
internal import State

/// The region's settings that a file can declare. Only the admin socket offers them.
struct NodeState: Codable {
    /// Has a connection only if the issuer is allowed just for sign-in.
    var signIn: DeclaredSignIn?
    var providers: [ProviderSettings.Stored] = []
    var schedule: ScheduleSettings?
    var receivers: [Managed<ReceiverSettings>] = []
    var accounts: [String] = []
    /// Nil from a node of release 0.13.0 whose upgrade is held.
    var applied: AppliedSettings?

    func provider(named name: String?) -> ProviderSettings.Stored? { providers.first { $0.settings.name == name } }

    var declarableProviders: [Managed<ProviderSettings>] {
        providers.filter { !$0.isOnlyForSignIn && !$0.hasTokenFile }.map {
            Managed(item: $0.settings, managedBy: $0.managedBy)
        }
    }

    var notes: [String] { providers.filter(\.hasTokenFile).map { "\($0.settings.label) has a token file" } }
}

extension NodeState {
    init(_ store: StateStore) throws {
        self.init(
            providers: try ProviderSettings.all(in: store), schedule: try store.backups.scheduleSettings(),
            receivers: try ReceiverSettings.all(in: store).map { Managed(item: $0.settings, managedBy: $0.managedBy) },
            accounts: try store.accounts().map(\.description), applied: try AppliedSettings(store))
        guard let (settings, secret) = try store.signIn.client() else { return }
        let rule = provider(named: settings.issuerName).flatMap { $0.isOnlyForSignIn ? $0.settings : nil }
        signIn = DeclaredSignIn(
            settings: settings, connection: rule?.connection ?? .init(), isPublicClient: secret == nil,
            secretDigest: secret.map { SHA256.hash($0.bytes).hex })
    }
}
