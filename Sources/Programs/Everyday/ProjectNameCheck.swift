internal import AgentConfig
internal import CommandLine
internal import Encodings
internal import SecretReader

/// Finds a name without a folder, which other tools would take for a secret of the project.
enum ProjectNameCheck {
    /// Returns a cause for ``Doubts``. Nil outside a project, for a name with a folder, and for a secret that the
    /// project reads.
    static func doubt(about reference: ValueReference) -> String? {
        let name = reference.source.id
        // The command does not depend on the project file, so one that is broken or has the wrong owner must not stop it.
        guard !name.contains("/"), name.hasOnlySecretNameCharacters, let file = try? ProjectFile.find(),
            !file.environments.contains(where: { reads(name, in: $0) })
        else { return nil }
        let environments = file.environments.filter { $0.name == file.defaultName ?? $0.name }
        let remedies = environments.prefix(3).map { "for \($0.name), \(remedy(for: reference, in: $0))" }
        return (["the name has no folder, so \(file.path) does not read it"] + remedies).joined(separator: "; ")
    }

    private static func reads(_ name: String, in environment: ProjectFile.Environment) -> Bool {
        let selected = environment.sources.compactMap { try? ValueReference.parse($0.setting.text) }
        return (selected + environment.variables.flatMap(\.template.references)).contains {
            // An ARN ends with the name, and may add a suffix.
            $0.source.kind == .secret
                && ($0.source.id == name || ARN($0.source.id)?.resource.hasPrefix("secret:" + name) == true)
        }
    }

    /// Prefers the source that overrides the others: the `env` map, and then the last folder.
    private static func remedy(for reference: ValueReference, in environment: ProjectFile.Environment) -> String {
        let name = reference.source.id
        if let variable = environment.variables.first(where: { $0.name == name && !$0.isEmpty }) {
            let sources = Set(variable.template.references.map(\.source.id)).sorted().joined(separator: ", ")
            return "\(variable.location) sets \(name)"
                + (sources.isEmpty ? ", so change it there" : " from \(sources), so change that instead")
        }
        let sources = environment.sources.filter { !NameSelection($0.setting.text).isForParameters }
        let target: String
        if let folder = sources.last(where: { $0.kind == .folders }) {
            target = NameSelection(folder.setting.text).folderText + name + (reference.member.map { "#" + $0 } ?? "")
        } else if let text = sources.last?.setting.text, let secret = try? ValueReference.parse(text) {
            let path = [secret.member, name, reference.member].compactMap { $0 }
            target = secret.source.id + "#" + path.joined(separator: ".")
        } else {
            return "name it under 'env' in that file"
        }
        return "write \(target.asShellWord)"
    }
}
