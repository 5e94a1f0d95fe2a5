internal import AWSClient
internal import AgentConfig
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import JSON
internal import NIOCore
internal import SecretReader
internal import TLS

/// `conclave render`: fills secrets into a template. Nothing is written unless every placeholder can be filled.
package struct RenderCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "render", abstract: "Fill the secrets into a template of a configuration file.",
        discussion: """
            A placeholder is {{secret:NAME}}, {{secret:NAME#member}}, or {{ssm:NAME}} for a parameter. A filter keeps any value one value: \
            {{secret:prod/shop/db#password|json}}, and likewise json-unquoted, yaml, xml, properties, url, shell and base64. CloudFormation's {{resolve:secretsmanager:...}}, \
            {{resolve:ssm:...}} and {{resolve:ssm-secure:...}} work too. Nothing is written unless every placeholder can be filled, with a value that \
            does not break the JSON, YAML, URL or shell script around it. The filter raw inserts a value that is stored escaped. To keep \
            the file up to date, use 'conclave agent --template'.

            Example:
              conclave render app.yaml.template --output /run/app/app.yaml
            """)

    @Argument(help: "The template, or - for standard input.", completion: .file())
    var template: String

    @Option(name: .shortAndLong, help: "File to replace atomically. (default: standard output)", completion: .file())
    var output: String?

    @Option(help: "Mode of that file, in octal. (default: 0400)")
    var mode: String?

    @Option(help: "USER or USER:GROUP of that file; needs root. (default: your own)")
    var owner: String?

    @Flag(help: "Also refuse a template that some other value would break.")
    var strict = false

    @OptionGroup var options: ClientOptions

    package init() {}

    package func validate() throws {
        if output == nil, mode != nil || owner != nil { throw ValidationError("--mode and --owner need --output.") }
    }

    package func run() async throws {
        let isPiped = template == "-"
        let template = try Template(path: isPiped ? "/dev/stdin" : template, resultPath: output)
        if isPiped, template.blankText != nil {
            throw CommandFailure("the template on standard input is empty; check the program that writes it")
        }
        if strict, !template.risks.isEmpty {
            throw CommandFailure(
                (["nothing was written, since --strict refuses the template; correct this:"] + template.risks)
                    .joined(separator: "\n  "))
        }
        let client = try options.client()
        let file = try outputFile()
        if let file {
            _ = try file.locate()
            let readFiles = [(path: template.path, use: "the template")] + client.settings.files
            try FileConflicts(writtenFiles: [(file, "the output")], read: readFiles).check(file)
            try template.checkCanReplace(file)
        }
        let (text, fetchedVersions) = try await client.readOnce(template.references, template.render)
        if let file { try file.write(text, at: try file.locate()) }
        if options.format == .json {
            let json = report(text, fetchedVersions.distinctVersions(of: template.references))
            if file == nil {
                try FileHandles.printCredential(SecretBytes("", json, "\n"))
            } else {
                FileHandles.print(json)
            }
        } else if file == nil {
            try FileHandles.printCredential(text, exactly: true)
        }
    }

    private func outputFile() throws(CommandFailure) -> OutputFile? {
        guard let output else { return nil }
        return OutputFile(
            path: try RawSetting(text: output, origin: "--output").parse(SettingParser.outputFile),
            mode: try mode.map { RawSetting(text: $0, origin: "--mode") }?.parse(SecretFileSpec.parseMode(_:))
                ?? SecretFileSpec.modeDefault,
            owner: try owner.map { RawSetting(text: $0, origin: "--owner") }?.parse(FileOwner.parse))
    }

    private func report(_ text: SecretBytes, _ usedVersions: [FetchedVersion]) -> SecretBytes {
        var json = JSONWriter()
        json.object { json in
            if let output { json.member("path", output) } else { json.member("text", secretText: text) }
            json.array("secrets", usedVersions) { json, version in
                json.object { json in
                    json.member("name", version.name)
                    json.member("arn", version.arn)
                    json.member("version_id", version.versionID)
                }
            }
        }
        let buffer = json.finish()
        defer { buffer.wipe() }
        return SecretBytes(copying: buffer.readableBytesSpan)
    }
}
