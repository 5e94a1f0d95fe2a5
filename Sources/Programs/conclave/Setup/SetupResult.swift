internal import AWSClient
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Import
internal import Operator
internal import SecretReader

/// What the setup of a node prints at its end. Its secrets are stored nowhere.
struct SetupResult {
    struct Keys {
        let founding: SetupProgress.Founding
        let rootKey: AccessCredentials
        let shares: [SecretBytes]
    }

    /// What the operator of a new node has to know.
    struct NewNode {
        let settings: [String: String]
        let sealKeyFile: String
        let isSealKeyBesideData: Bool
        let restore: SetupProgress.Restore?
    }

    static let applyAdvice = """
        describe sign-in, access and the schedule of backups in a file, and apply it:

            sudo conclave apply cluster.yaml
            sudo conclave status

        Nothing is backed up without a schedule. The smallest such file is:

            name: production
            snapshot-schedule: {every: 6h, keep: 28}

        """

    var keys: Keys?
    var token: SetupToken?
    var newNode: NewNode?

    func show(_ format: OutputFormat, members: InstalledNode.Members, caFile: String?) throws {
        if format == .json, let newNode {
            newNode.notes.forEach(FileHandles.printToStandardError)
            FileHandles.printToStandardError(newNode.nextStep(isFirst: keys != nil, isMachineToFollow: token != nil))
        }
        let url = "https://\(members.own?.apiAddress ?? "")"
        let pieces = format == .json ? json(members, url, caFile) : text(members, url, caFile)
        let output = SecretBytes(joining: pieces)
        guard keys != nil || token != nil else { return FileHandles.print(output.unwipedString) }
        do {
            try FileHandles.printCredential(output)
            // A file may be the only copy of the keys. Terminals and pipes cannot be synced.
            guard fsync(STDOUT_FILENO) == 0 || errno == EINVAL else { throw CommandFailure(attempt: "sync the file") }
        } catch {
            throw CommandFailure("cannot show the result: \(error); run setup again, which replaces what was lost")
        }
    }

    private func text(_ members: InstalledNode.Members, _ url: String, _ caFile: String?) -> [SecretBytes] {
        var pieces: [SecretBytes] = []
        func add(_ line: String) { pieces.append(SecretBytes(utf8: line + "\n")) }
        add("\nNode \(members.node) of the region \(members.region) serves at \(url)")
        if let caFile { add("Clients need the CA certificate in \(caFile).") }
        newNode?.notes.forEach(add)
        if let keys {
            add("\nThe root access key of the account \(keys.founding.account) is shown only once. Store it safely:\n")
            add(
                "    unset \(EnvironmentVariables.profile) AWS_PROFILE AWS_SESSION_TOKEN \(EnvironmentVariables.appToken) \(EnvironmentVariables.appTokenFile)"
            )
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
            if let runner = token.details.runner {
                add("\nIf it leaks, delete the access keys of the IAM user \(runner.user).")
            } else if let joinToken = JoinToken(textFormat: token.secret) {
                add(
                    "\nIf it leaks, run: sudo conclave cluster token revoke \(JoinTokenList.id(of: joinToken.secretHash))"
                )
            }
        }
        if let newNode { add("\n" + newNode.nextStep(isFirst: keys != nil, isMachineToFollow: token != nil)) }
        add(
            (newNode == nil ? "\n" : "")
                + "To change a setting, edit the end of \(PackageFiles.configuration) and run: sudo systemctl restart conclave"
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

extension SetupResult.NewNode {
    private func port(of listener: String) -> Int? {
        settings[listener].flatMap { try? SettingParser.listenAddress($0).port }
    }

    fileprivate var notes: [String] {
        var lines: [String] = []
        if let names = settings["tls-names"], let health = port(of: "ops-listen"),
            let api = port(of: "listen")
        {
            lines.append(
                "Let the load balancer of \(names) forward to port \(api), and check /health on port \(health).")
        }
        if let size = settings["audit-keep-bytes"].flatMap({ Int($0) }) {
            let amount = size.isMultiple(of: 1 << 30) ? "\(size >> 30) GiB" : "\(size >> 20) MiB"
            lines.append("The audit trail of each node may take \(amount) of this disk (audit-keep-bytes).")
        }
        lines.append("The seal key \(sealKeyFile) opens this node's data. Keep a copy offline, away from the backups.")
        if isSealKeyBesideData {
            lines.append(
                "That key shares a disk with the data, so an image of the disk opens every secret. To replace it, add a "
                    + "seal with 'sudo conclave operator seal add tpm' or 'add kms', and run "
                    + "'sudo conclave operator seal remove file' (docs/run/seals.md).")
        }
        return lines
    }

    fileprivate func nextStep(isFirst: Bool, isMachineToFollow: Bool) -> String {
        if let restore {
            return """
                This cluster is a copy: it serves, but does not rotate, save backups, replicate or notify.
                If the original is gone for good, run this now, before clients write. Never run it in a rehearsal:

                    sudo conclave operator resume\(restore.moment == nil ? "" : " --keep-restored")

                """
        }
        return (isMachineToFollow ? "After the last machine, " : "Next, ")
            + (isFirst ? SetupResult.applyAdvice : "see what the cluster still needs:\n\n    sudo conclave status\n")
    }
}
