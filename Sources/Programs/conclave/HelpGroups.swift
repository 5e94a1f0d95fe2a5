internal import ArgumentParser

/// The headings under which `conclave --help` lists its commands.
enum HelpGroups {
    /// Each heading with the names of its commands, in the order shown.
    private static let groups: KeyValuePairs<String, [String]> = [
        "Everyday": ["secret", "run", "with", "import", "login", "logout", "whoami"],
        "Application": ["dev", "render", "agent"],
        "Access and audit": ["access", "apply", "sign-in", "audit"],
        "Rotation": ["rotation", "function"],
        "Server": ["setup", "status", "notify", "serve", "cluster", "region", "operator", "kubernetes", "check"],
        "Help": ["connection", "completion", "dump-reference"],
    ]

    /// A command that no group names is listed under "Ungrouped", which fails `test_help.py`.
    static func grouping(_ commands: [any ParsableCommand.Type]) -> [CommandGroup] {
        var remaining = commands.map { (name: $0._commandName, type: $0) }
        let named = groups.map { heading, names in
            let members = names.flatMap { name in remaining.filter { $0.name == name } }
            remaining.removeAll { names.contains($0.name) }
            return CommandGroup(name: heading, subcommands: members.map { $0.type })
        }
        return named + [CommandGroup(name: "Ungrouped", subcommands: remaining.map { $0.type })]
    }
}
