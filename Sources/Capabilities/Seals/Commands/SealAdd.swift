internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import HTTPClient
internal import Keyring
internal import Operator

/// The options common to all `conclave operator seal add ...` commands.
struct AddSealOptions: ParsableArguments {
    @Option(help: "The seal's name. (default: its kind)")
    var name: String?
    @OptionGroup var node: LocalNodeOptions

    /// - Returns: The name of the new seal.
    func add(_ kind: String, _ spec: SealSpec) throws -> String {
        let name = try RawSetting(text: name ?? kind, origin: "--name").parse(Self.parseName)
        try node.send(AddSealRequest(name: name, spec: spec))
        return name
    }

    func addNodeSeal(_ kind: String, _ spec: SealSpec) throws {
        node.printSuccess("Seal '\(try add(kind, spec))' opens this node.")
    }

    static func parseName(_ text: String) throws(InvalidValue) -> String {
        guard (1...64).contains(text.count), text.first != "-",
            text.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) })
        else { throw InvalidValue("is not a name of 1 to 64 letters, digits, dots, hyphens and underscores") }
        return text
    }

    /// Makes a path absolute, since the node has a different working directory. Symlinks are not resolved, because
    /// their targets may be replaced.
    static func absolutePath(_ text: String, _ origin: String) throws(CommandFailure) -> String {
        let path = try RawSetting(text: text, origin: origin).parse(SettingParser.path)
        return path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
    }
}

extension SealCommands {
    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add", abstract: "Add a seal. The running node tests the seal first.",
            subcommands: [File.self, Credential.self, Shares.self, KMS.self, TPM.self])
    }

    struct File: NodeFilesCommand {
        static let configuration = CommandConfiguration(
            commandName: "file", abstract: "A file of 32 random bytes, for this node.",
            discussion:
                "Example:\n  conclave operator seal add file /mnt/keys/seal.key --name outside --data-dir /var/lib/conclave"
        )
        @Argument(help: "The key file. It is created if it does not exist.")
        var file: String
        @OptionGroup var seal: AddSealOptions

        var nodeDirectory: DataDirectory? { get throws { try seal.node.directory } }
        var outputFile: String? { file }

        func run() throws {
            let path = try AddSealOptions.absolutePath(file, "the file")
            if !PrivateFile.exists(path) { try SealKey.createKeyFile(at: path) }
            try seal.addNodeSeal("file", .file(path: path))
        }
    }

    struct Credential: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "credential", abstract: "A credential of 32 random bytes that systemd gives to this node.",
            discussion: "Example:\n  conclave operator seal add credential conclave-seal --data-dir /var/lib/conclave")
        @Argument(help: "The credential's name in the unit's LoadCredentialEncrypted= or LoadCredential=.")
        var credential: String
        @OptionGroup var seal: AddSealOptions

        func run() throws {
            try seal.addNodeSeal(
                "credential",
                .credential(
                    name: try RawSetting(text: credential, origin: "the credential").parse(AddSealOptions.parseName)))
        }
    }

    struct TPM: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "tpm", abstract: "The TPM 2 of this node's machine.",
            discussion: """
                Needs the packages openssl and tpm2-openssl.

                Example:
                  conclave operator seal add tpm --data-dir /var/lib/conclave
                """)
        @OptionGroup var seal: AddSealOptions

        func run() throws { try seal.addNodeSeal("tpm", .tpm) }
    }

    struct KMS: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "kms", abstract: "A key of AWS KMS, or of another service with its API, for all nodes.",
            discussion: """
                Every node needs the files under the same paths. The key must not be one of this cluster.

                Example:
                  conclave operator seal add kms --endpoint-url https://kms.us-east-1.amazonaws.com --region us-east-1 --key-id alias/conclave
                """)
        @Option(help: "Such as https://kms.eu-west-1.amazonaws.com")
        var endpointUrl: String
        @Option(help: "The key's region.")
        var region: String
        @Option(help: "The key's id, ARN or alias.")
        var keyId: String
        @Option(
            help:
                "A credentials file as AWS's tools read it, with a profile 'default'. (default: the AWS_... variables of the node)"
        )
        var credentialsFile: String?
        @Option(
            help: "File with the authorities that the endpoint's certificate is from. (default: those of the system)")
        var caBundle: String?
        @OptionGroup var seal: AddSealOptions

        func run() throws {
            let key = ExternalKey(
                endpoint: try RawSetting(text: endpointUrl, origin: "--endpoint-url").parse(APIEndpoint.parse).url,
                region: try RawSetting(text: region.trimmed, origin: "--region").parse(AddSealOptions.parseName),
                keyID: keyId.trimmed,
                credentialsFile: try credentialsFile.map { try AddSealOptions.absolutePath($0, "--credentials-file") },
                authoritiesFile: try caBundle.map { try AddSealOptions.absolutePath($0, "--ca-bundle") })
            seal.node.printSuccess(
                "Seal '\(try seal.add("kms", .kms(key)))' opens this node. Try it on each of the others: conclave operator seal check"
            )
        }
    }

    struct Shares: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "shares",
            abstract: "Key shares for people. A threshold of the shares opens any node and any later snapshot.",
            discussion: """
                The command prints the shares once, one on each line, and stores them nowhere.

                Example:
                  conclave operator seal add shares --count 5 --threshold 3 --data-dir /var/lib/conclave
                """)
        @Option(help: "How many shares are made.")
        var count = 5
        @Option(help: "How many shares are needed to open a node.")
        var threshold = 3
        @OptionGroup var seal: AddSealOptions

        func run() throws {
            let key = SealKey.random()
            guard let (set, shares) = ShareSet.split(key, into: count, threshold: threshold) else {
                throw CommandFailure(
                    "--threshold must be at least 2 and at most --count, which is at most \(ShareSet.countMax)")
            }
            try FileHandles.makeOutputPrivate()
            let name = try seal.add("shares", .shares(set, key.recipient))
            let isJSON = seal.node.format == .json
            let (prefix, separator, suffix) =
                isJSON
                ? (#"{"name":"\#(name)","threshold":\#(threshold),"shares":[""#, #"",""#, "\"]}\n") : ("", "\n", "\n")
            let pieces = shares.map {
                SecretBytes($0.number == 1 ? prefix : separator, $0.text, $0.number == count ? suffix : "")
            }
            do { try FileHandles.printCredential(SecretBytes(joining: pieces)) } catch {
                throw CommandFailure(
                    "the shares could not be printed, and are lost; run: conclave operator seal remove \(name)")
            }
            guard !isJSON else { return }
            FileHandles.printToStandardError(
                "Seal '\(name)': any \(threshold) of these open every node and every later snapshot. Give each to one person; they are not shown again."
            )
        }
    }
}
