internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Import
internal import SecretReader

/// What the setup of a node prints at its end. Its secrets are stored nowhere.
struct SetupResult {
    struct Keys {
        let founding: SetupProgress.Founding
        let rootKey: AccessCredentials
        let shares: [SecretBytes]
    }

    var keys: Keys?
    var token: SetupToken?

    /// - Parameter sealKeyFile: Set for a new node, whose key the operator should copy.
    func show(_ format: OutputFormat, members: InstalledNode.Members, caFile: String?, sealKeyFile: String?) throws {
        let url = "https://\(members.own?.apiAddress ?? "")"
        let pieces = format == .json ? json(members, url, caFile) : text(members, url, caFile, sealKeyFile)
        let isWritten = SecretBytes(joining: pieces).withUnsafeBytes { FileHandles.write($0) }
        // A file may be the only copy of the keys. Terminals and pipes cannot be synced.
        guard isWritten, fsync(STDOUT_FILENO) == 0 || errno == EINVAL else {
            throw CommandFailure(
                "\(CommandFailure(attempt: "show the result")); run setup again, which replaces what was lost")
        }
    }

    private func text(_ members: InstalledNode.Members, _ url: String, _ caFile: String?, _ sealKeyFile: String?)
        -> [SecretBytes]
    {
        var pieces: [SecretBytes] = []
        func add(_ line: String) { pieces.append(SecretBytes(utf8: line + "\n")) }
        add("\nNode \(members.node) of the region \(members.region) serves at \(url)")
        if let caFile { add("Clients need the CA certificate in \(caFile).") }
        if let sealKeyFile {
            add("The seal key \(sealKeyFile) opens this node's data. Keep a copy offline, away from the backups.")
        }
        if let keys {
            add("\nThe root access key of the account \(keys.founding.account) is shown only once. Store it safely:\n")
            add("    unset \(EnvironmentVariables.profile) AWS_PROFILE AWS_SESSION_TOKEN")
            pieces.append(
                SecretBytes(
                    "    export AWS_ACCESS_KEY_ID=\(keys.rootKey.accessKeyID) AWS_SECRET_ACCESS_KEY=",
                    keys.rootKey.secret, "\n"))
            add(
                "    export AWS_ENDPOINT_URL=\(url.asShellWord) AWS_DEFAULT_REGION=\(members.region)"
                    + (caFile.map { " AWS_CA_BUNDLE=\($0)" } ?? ""))
            add(
                "\nThe shares are shown only once. Give each to a different person; any \(keys.founding.shareThreshold) open every node and backup:\n"
            )
            pieces += keys.shares.map { SecretBytes("    ", $0, "\n") }
        }
        if let token {
            let isForRunner = token.details.runner != nil
            add(
                "\nOn the next machine, install the \(isForRunner ? "packages conclave and conclave-runner" : "package conclave") and run:\n"
            )
            add("    sudo conclave setup \(isForRunner ? "--runner" : "--join")")
            add("\nIt asks for this token, which gives one machine access to secrets. It is valid for an hour:\n")
            pieces.append(SecretBytes("    ", token.text, "\n"))
        }
        add(
            "\nTo change a setting, edit the end of \(PackageFiles.configuration) and run: sudo systemctl restart conclave"
        )
        add("For a new token, run here: sudo conclave setup --next node (or --next runner)")
        return pieces
    }

    /// The secrets have no character that JSON escapes.
    private func json(_ members: InstalledNode.Members, _ url: String, _ caFile: String?) -> [SecretBytes] {
        let fields: [String: String?] = [
            "endpoint_url": url, "region": members.region, "ca_file": caFile, "account": keys?.founding.account,
            "access_key_id": keys?.rootKey.accessKeyID,
            "next": token.map { $0.details.runner == nil ? "node" : "runner" },
        ]
        var pieces = [SecretBytes(utf8: String(JSONText.line(fields.compactMapValues { $0 }).dropLast("}\n".count)))]
        if let keys {
            pieces.append(SecretBytes(#","secret_access_key":""#, keys.rootKey.secret, #"","shares":["#))
            pieces += zip(1..., keys.shares).map { SecretBytes("\"", $1, $0 == keys.shares.count ? "\"]" : "\",") }
        }
        if let token { pieces.append(SecretBytes(#","token":""#, token.text, "\"")) }
        return pieces + [SecretBytes(utf8: "}\n")]
    }
}
