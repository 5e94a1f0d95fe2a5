internal import ArgumentParser
internal import CommandLine

/// The subcommands for Kubernetes manifests, Java properties and YAML.
extension ImportCommands {
    struct FromKubernetes: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "kubernetes", abstract: "Import each key of Kubernetes Secrets as the secret NAME/KEY.",
            discussion: """
                The file is YAML or JSON, with one Secret, a list, or several documents. With --secret, the keys of \
                one Secret become the members of a JSON secret.

                Helm's releases and the tokens of service accounts and of bootstrapping are skipped. To import one, \
                give it by itself and add --force.

                Example:
                  kubectl get secrets -o json | conclave import kubernetes - --prefix prod/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @Flag(help: "Name the secrets NAMESPACE/NAME/KEY.")
        var includeNamespace = false
        @OptionGroup var target: TargetOptions

        func validate() throws {
            if includeNamespace, file.secret != nil {
                throw ValidationError("--secret gives the whole name; leave out --include-namespace")
            }
        }

        func run() async throws {
            let content = try file.read(as: .kubernetes) { reader, text throws(InvalidValue) in
                try reader.kubernetes(text, includesNamespace: includeNamespace)
            }
            try await target.importAll(content, isForced: file.force)
        }
    }

    struct FromProperties: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "properties", abstract: "Import each property of a Java properties file as a secret.",
            discussion: """
                Example:
                  conclave import properties application.properties --prefix dev/shop/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @OptionGroup var target: TargetOptions

        func run() async throws {
            let content = try file.read(as: .properties) { reader, text throws(InvalidValue) in
                try reader.properties(text)
            }
            try await target.importAll(content, isForced: file.force)
        }
    }

    struct FromYAML: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "yaml", abstract: "Import each member of a YAML mapping as a secret.",
            discussion: """
                A value is stored as the text that was written. A nested mapping or list is stored as JSON, in which \
                unquoted numbers, true and false keep their types.

                Example:
                  conclave import yaml secrets.yaml --prefix dev/shop/ --dry-run
                """)

        @OptionGroup var file: FileOptions
        @OptionGroup var target: TargetOptions

        func run() async throws {
            let content = try file.read(as: .yaml) { reader, text throws(InvalidValue) in
                try reader.yaml(text)
            }
            try await target.importAll(content, isForced: file.force)
        }
    }
}
