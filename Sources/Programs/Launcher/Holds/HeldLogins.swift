internal import AgentConfig
internal import CommandLine
internal import Crypto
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
    /// - Parameter listed: The contents of the selection's folders and parameter paths.
    /// - Parameter environment: Returns all values that the program gets.
    /// - Parameter earlier: Those of the last fetch. An inherited value stays held when the secret changes.
    init(
        of selection: SecretSelection, listed: [ValueReference], in fetched: FetchedVersions, earlier: HeldLogins?,
        environment: () -> [SecretBytes]
    ) {
        func add(_ value: SecretBytes?, as name: String, from references: [ValueReference]) {
            guard let value, case let versions = fetched.logins(in: value, named: name, from: references),
                !versions.isEmpty
            else { return }
            entries.append((value, versions))
        }
        for assignment in selection.explicitAssignments {
            add(try? fetched.value(of: assignment.reference), as: assignment.variable, from: [assignment.reference])
        }
        for variable in selection.projectVariables {
            add(try? variable.template.render(fetched), as: variable.name, from: variable.template.references)
        }
        for reference in listed { add(try? fetched.value(of: reference), as: reference.source.id, from: [reference]) }
        for case .members(let secret) in selection.groups {
            guard let version = try? fetched.version(of: secret) else { continue }
            for member in (try? version.members()) ?? [] where version.hasLogin(member.value, in: member.name) {
                entries.append((member.value, [HeldVersion(version, from: secret)]))
            }
        }
        entries += earlier?.entries.filter { !contains($0.value) } ?? []
        guard !entries.isEmpty, case let values = environment() else { return }
        entries.removeAll { entry in !values.contains { $0.hasSameBytes(as: entry.value) } }
    }
}
