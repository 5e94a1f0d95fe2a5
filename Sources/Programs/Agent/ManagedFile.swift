internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Logging
internal import SecretReader

/// A file that the agent maintains for the application, and the source of its content.
struct ManagedFile: Sendable {
    private enum Origin {
        case value(ValueReference)
        case template(Template)
    }

    let file: OutputFile
    let references: [ValueReference]
    private let origin: Origin

    init(_ secret: SecretFileSpec) {
        file = OutputFile(path: secret.path, mode: secret.mode, owner: secret.owner)
        references = [secret.reference]
        origin = .value(secret.reference)
    }

    /// Reads the template.
    init(_ spec: TemplateFileSpec) throws(CommandFailure) {
        // SIGHUP reads the template again, and a pipe would block the agent.
        var status = stat()
        if stat(spec.template, &status) == 0, status.st_mode & S_IFMT != S_IFREG {
            throw CommandFailure("the template '\(spec.template)' is not a regular file")
        }
        let template = try Template(path: spec.template, resultPath: spec.path)
        file = OutputFile(path: spec.path, mode: spec.mode, owner: spec.owner)
        try template.checkCanReplace(file)
        references = template.references
        origin = .template(template)
    }

    var templatePath: String? { if case .template(let template) = origin { template.path } else { nil } }

    /// The names and ARNs of its secrets and parameters.
    var secretIDs: Set<String> { Set(references.map(\.source.id)) }

    /// Describes the file in error messages.
    var usageDescription: String {
        switch origin {
        case .value(let reference): "the file of the \(reference.source.kind) \(reference.source.id)"
        case .template(let template): "the result of the template \(template.path)"
        }
    }

    /// Log metadata that identifies the file.
    var logMetadata: Logger.Metadata {
        switch origin {
        case .value(let reference): [reference.source.kind.rawValue: "\(reference.source.id)", "path": "\(file.path)"]
        case .template(let template): ["template": "\(template.path)", "path": "\(file.path)"]
        }
    }

    func content(from fetchedVersions: FetchedVersions) throws(ClientFailure) -> SecretBytes {
        switch origin {
        case .value(let reference): try fetchedVersions.value(of: reference)
        case .template(let template): try template.render(fetchedVersions)
        }
    }

    /// Returns the secret versions, as `[ARN, version ID]`, from which this file takes individual JSON members.
    func memberVersions(in fetchedVersions: FetchedVersions) -> Set<[String]> {
        Set(
            fetchedVersions.distinctVersions(of: references.filter { $0.member != nil }).map { [$0.arn, $0.versionID] })
    }

    func logWrite(from fetchedVersions: FetchedVersions, to logger: Logger) {
        let usedVersions = fetchedVersions.distinctVersions(of: references)
        switch origin {
        case .value(let reference):
            let version = usedVersions.map(\.versionID).joined()
            logger.notice(
                "wrote the value of a \(reference.source.kind) to its file",
                metadata: logMetadata.merging(["version": "\(version)"]) { $1 })
        case .template:
            let versions = Logger.MetadataValue.array(usedVersions.map { "\($0.name) \($0.versionID)" })
            logger.notice(
                "wrote the result of a template to its file",
                metadata: logMetadata.merging(["versions": versions]) { $1 })
        }
    }
}
