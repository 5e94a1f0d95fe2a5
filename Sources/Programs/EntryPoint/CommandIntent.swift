internal import ArgumentParser

/// A task that users look for, with the commands that serve it. Help, suggestions, man pages and the manual's reference
/// all come from this table.
package struct CommandIntent: Encodable, Sendable {
    struct Choice: Encodable {
        /// The command's words, without the program's name.
        let command: String
        /// When to use this command rather than the others. Fits on one line of help.
        let purpose: String
    }

    /// Completes "To ...".
    let task: String
    /// What users try as a command for this task.
    let keywords: [String]
    let choices: [Choice]

    private init(_ task: String, keywords: String, _ choices: KeyValuePairs<String, String>) {
        self.task = task
        self.keywords = keywords.split(separator: " ").map(String.init)
        self.choices = choices.map { Choice(command: $0.key, purpose: $0.value) }
    }

    /// Lists the choices that the program has; nil if there are none.
    func text(under root: any ParsableCommand.Type) -> String? {
        let lines = choices.filter { CommandPath(words: $0.command, under: root).unknownWord == nil }
            .map { "  \(root._commandName) \($0.command)\n      \($0.purpose)" }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    package static let all = [
        Self(
            "read or store values", keywords: "kv put download",
            [
                "secret get": "Print one secret or member.",
                "secret set": "Store one secret or member.",
                "secret export": "Write a folder or a JSON secret to a file.",
            ]),
        Self(
            "read parameters", keywords: "parameter parameters ssm",
            [
                "secret list": "List them with --prefix ssm:/PATH/.",
                "secret get": "Print ssm:NAME. To write or delete one, use 'conclave with aws ssm'.",
            ]),
        Self(
            "start a program", keywords: "iam terraform tofu cosign aws",
            [
                "with": "For an AWS tool that must call the cluster.",
                "run": "For an application that needs secrets in its environment.",
            ]),
        Self(
            "remove a value", keywords: "unset",
            [
                "secret edit": "For one member of a JSON secret.",
                "secret delete": "For a whole secret.",
            ]),
        Self(
            "promote staging to production", keywords: "promote",
            [
                "secret diff": "First see what differs between the two folders or secrets.",
                "secret copy": "Then copy what is missing; with --overwrite, also what differs.",
            ]),
        Self(
            "rename a secret", keywords: "rename move mv",
            [
                "secret copy": "First copy it. Older versions, tags, Allows and rotation are not copied.",
                "secret delete": "Then, once its readers use the new name, delete the old one.",
            ]),
        Self(
            "get a value back", keywords: "restore recover revert undelete undo",
            [
                "secret restore": "For a deleted secret, within its recovery window.",
                "secret rollback": "For an earlier version that the secret still has.",
                "operator undo": "For many secrets and parameters, changed since some time.",
                "operator snapshot restore-secret": "For one secret or parameter that only a backup has.",
                "region replaced restore": "For one that another region has overwritten or deleted.",
            ]),
        Self(
            "respond to a leak", keywords: "leak leaks leaked breach compromised exposed",
            [
                "operator find-value": "Find the secrets and parameters that hold the value.",
                "secret usage": "See who has read a secret.",
                "secret rotate": "With --end-previous, replace its value and end the leaked login.",
                "access offboard": "End the access of a person who knows it.",
                "access key revoke": "Deactivate a leaked application token or access key.",
            ]),
        Self(
            "retry a rotation", keywords: "retry",
            [
                "secret rotate": "Finish an unfinished rotation, or else start a new one, and wait.",
                "rotation retry": "Retry a failed rotation, but never start a new one.",
                "rotation resume": "Let all rotations run again after a promotion.",
            ]),
        Self(
            "admit people", keywords: "admit invite grant",
            [
                "access grant": "Give rights to secrets: --team for a provider's group, --group for IAM's.",
                "apply": "Keep all grants in a file that can be reviewed.",
                "sign-in grant": "Let people sign in to a role whose policies you manage yourself.",
            ]),
        Self(
            "give an application a key", keywords: "token tokens api-key service-account",
            [
                "access key create": "Create its user, grant and key, and print one token.",
                "access key list": "Show the existing keys, with their age and last use.",
            ]),
        Self(
            "remove access", keywords: "revoke block",
            [
                "access revoke": "Remove one grant of rights to secrets.",
                "access key revoke": "Deactivate one key or token of an application.",
                "access end": "End one approved request early.",
                "access offboard": "For a person who leaves: end sessions, grants and requests at once.",
                "sign-in revoke": "Stop admitting people to a role.",
                "sign-in end": "End a person's sessions. They can sign in again.",
            ]),
        Self(
            "trust an issuer", keywords: "trust issuer oidc sso",
            [
                "sign-in enable": "For people, who sign in with a browser.",
                "operator provider allow": "For programs' tokens, if the nodes can fetch the issuer's keys.",
                "access provider-keys": "For programs' tokens, if you must supply the keys yourself.",
            ]),
        Self(
            "manage accounts", keywords: "accounts tenant tenants",
            [
                "operator account": "Create and disable accounts and their root keys.",
                "cluster account": "Choose the account that may inspect the whole cluster.",
                "region accounts": "Share the accounts with other regions.",
            ]),
        Self(
            "check health", keywords: "health doctor diagnose",
            [
                "status": "Start here: what needs attention, and how to fix it.",
                "cluster status": "Show each node's id, addresses, role and lag.",
                "cluster verify": "Search the stored data of all nodes for damage.",
                "operator check": "Test a node's settings before you start it.",
            ]),
        Self(
            "set up a cluster", keywords: "install bootstrap",
            [
                "setup": "On machines with the package: create, join, or become a runner.",
                "operator init": "Without the package or systemd: create the first node's data.",
            ]),
        Self(
            "add a node", keywords: "join scale",
            [
                "cluster add": "Print the steps, with this cluster's addresses.",
                "cluster token create": "Create the token that those steps need.",
            ]),
        Self(
            "back up the cluster", keywords: "backup backups",
            [
                "operator snapshot schedule": "Save backups regularly.",
                "operator snapshot save": "Save one snapshot now.",
                "operator snapshot list": "Show what can be restored.",
                "operator snapshot drill": "Test that the newest backup can be restored.",
            ]),
        Self(
            "recover from lost nodes", keywords: "restore recover",
            [
                "cluster replace": "If a majority of the nodes still runs.",
                "cluster recover": "If the majority is lost for good, but a node survives.",
                "operator snapshot restore": "If only a backup is left.",
            ]),
        Self(
            "change the primary region", keywords: "promote failover fail-over failback switchover takeover",
            [
                "region promote": "If the primary is lost. Changes that had not arrived are lost too.",
                "region switch-over": "If both regions run. Nothing is lost.",
                "region rejoin": "In a former primary that returns after a promotion.",
            ]),
    ]
}
