internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Logging

/// A file of the application, and what the agent puts into it.
struct KeptFile: Sendable {
    private enum Origin {
        case value(Reference)
        case template(Template)
    }

    let file: PlacedFile
    let references: [Reference]
    private let origin: Origin

    init(_ secret: PlacedSecret) {
        file = PlacedFile(path: secret.path, mode: secret.mode, owner: secret.owner)
        (references, origin) = ([secret.reference], .value(secret.reference))
    }

    /// Reads the template.
    init(_ placed: PlacedTemplate) throws(CommandFailure) {
        // SIGHUP reads the template again, and a pipe would block the agent.
        var status = stat()
        if stat(placed.template, &status) == 0, status.st_mode & S_IFMT != S_IFREG {
            throw CommandFailure(description: "the template '\(placed.template)' is not a regular file")
        }
        let template = try Template(path: placed.template)
        file = PlacedFile(path: placed.path, mode: placed.mode, owner: placed.owner)
        (references, origin) = (template.references, .template(template))
    }

    var templatePath: String? { if case .template(let template) = origin { template.path } else { nil } }

    /// The names and ARNs of its secrets and parameters.
    var secretIDs: Set<String> { Set(references.map(\.source.id)) }

    /// For errors.
    var use: String {
        switch origin {
        case .value(let reference): "the file of the \(reference.source.kind) \(reference.source.id)"
        case .template(let template): "the result of the template \(template.path)"
        }
    }

    /// For the log.
    var facts: Logger.Metadata {
        switch origin {
        case .value(let reference): [reference.source.kind.rawValue: "\(reference.source.id)", "path": "\(file.path)"]
        case .template(let template): ["template": "\(template.path)", "path": "\(file.path)"]
        }
    }

    func content(from readings: Readings) throws(ClientFailure) -> SecretBytes {
        switch origin {
        case .value(let reference): try readings.value(of: reference)
        case .template(let template): try template.render(readings)
        }
    }

    /// The versions from which it takes single members.
    func splitVersions(in readings: Readings) -> Set<[String]> {
        Set(readings.distinctReadings(of: references.filter { $0.member != nil }).map { [$0.arn, $0.versionID] })
    }

    func logWrite(from readings: Readings, to logger: Logger) {
        let used = readings.distinctReadings(of: references)
        switch origin {
        case .value(let reference):
            let version = used.map(\.versionID).joined()
            logger.notice("wrote the value of a \(reference.source.kind) to its file", metadata: facts.merging(["version": "\(version)"]) { $1 })
        case .template:
            let versions = Logger.MetadataValue.array(used.map { "\($0.name) \($0.versionID)" })
            logger.notice("wrote the result of a template to its file", metadata: facts.merging(["versions": versions]) { $1 })
        }
    }
}
