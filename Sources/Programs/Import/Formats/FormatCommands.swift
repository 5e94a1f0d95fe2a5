internal import ArgumentParser
internal import CommandLine

/// The subcommands for Kubernetes manifests, Java properties and YAML.
extension ImportCommands {
    struct FromKubernetes: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "kubernetes", abstract: "Import each key of Kubernetes Secrets as the secret NAME/KEY.",
            discussion: """
                The file is YAML or JSON, with one Secret, a list, or several documents.

                Helm's releases and the tokens of service accounts and of bootstrapping are skipped, unless you give \
                --force.

                Example:
                  kubectl get secrets -o json | conclave import kubernetes - --prefix shop/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @Flag(help: "Name the secrets NAMESPACE/NAME/KEY.")
        var includeNamespace = false
        @OptionGroup var target: TargetOptions

        func run() async throws {
            let reader = KubernetesSecrets(
                prefix: file.prefix, includesNamespace: includeNamespace, allowsEncrypted: file.allowEncrypted,
                isForced: file.force)
            let source = try file.source(as: .kubernetes) { text throws(InvalidValue) in
                let (items, skipped) = try reader.read(text)
                for object in skipped { FileHandles.printToStandardError("Skipped " + object.asOneLine + ".") }
                return items
            }
            try await target.importAll(source)
        }
    }

    struct FromProperties: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "properties", abstract: "Import each property of a Java properties file as a secret.",
            discussion: """
                Example:
                  conclave import properties application.properties --prefix shop/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @OptionGroup var target: TargetOptions

        func run() async throws {
            try await target.importAll(
                try file.source(as: .properties) { text throws(InvalidValue) in
                    try PropertiesReader.read(text, prefix: file.prefix, allowsEncrypted: file.allowEncrypted)
                })
        }
    }

    struct FromYAML: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "yaml", abstract: "Import each member of a YAML mapping as a secret.",
            discussion: """
                A value is stored as the text that was written. A nested mapping or list is stored as JSON.

                Example:
                  conclave import yaml secrets.yaml --prefix shop/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @OptionGroup var target: TargetOptions

        func run() async throws {
            try await target.importAll(
                try file.source(as: .yaml) { text throws(InvalidValue) in
                    JSONSecrets.items(
                        try SecretDocuments.readMapping(text), prefix: file.prefix, allowsEncrypted: file.allowEncrypted
                    )
                })
        }
    }
}
