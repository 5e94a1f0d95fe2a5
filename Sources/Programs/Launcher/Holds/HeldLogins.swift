internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import RotationClient
internal import SecretReader
internal import ValueScanning

/// The stored database logins that a program has in its environment, whether `run` sets them or the program inherits them.
struct HeldLogins: Sendable {
    /// A variable's value, and the versions that it was made from.
    private var entries: [(value: SecretBytes, versions: Set<HeldVersion>)] = []

    var versions: Set<HeldVersion> { Set(entries.flatMap(\.versions)) }

    func contains(_ value: SecretBytes) -> Bool { entries.contains { $0.value.hasSameBytes(as: value) } }
}

extension HeldLogins {
    /// - Parameter earlier: Those of the last fetch. An inherited value stays held when the secret changes.
    /// - Parameter environment: Returns all values that the program gets.
    init(
        of variables: SecretVariables, in fetched: FetchedVersions, earlier: HeldLogins?,
        environment: () -> [SecretBytes]
    ) {
        let passwords = LoginDetection.passwordsBesideEngine(among: variables.storedValues)
        for (name, entry) in variables.offers {
            guard let reference = entry.references.first else { continue }
            var versions: Set<HeldVersion> = []
            if passwords.contains(name) || [.member, .loginMember].contains(entry.kind) {
                if let version = try? fetched.version(of: reference),
                    passwords.contains(name) || version.hasLogin(entry.value, in: entry.name)
                {
                    versions = [HeldVersion(version, from: reference)]
                }
            } else {
                versions = fetched.logins(
                    in: entry.value, named: entry.listedSource?.id ?? name, from: entry.references)
            }
            if !versions.isEmpty { entries.append((entry.value, versions)) }
        }
        entries += earlier?.entries.filter { !contains($0.value) } ?? []
        guard !entries.isEmpty, case let values = environment() else { return }
        entries.removeAll { entry in !values.contains { $0.hasSameBytes(as: entry.value) } }
    }
}
