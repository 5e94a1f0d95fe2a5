internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import FoundationEssentials
internal import HTTPClient
internal import JSON
internal import RotationClient

/// `conclave function create`: creates a function, its role, and the permission for Secrets Manager to invoke it.
struct FunctionCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create",
        abstract: "Create a function with a role that may rotate the given secrets, and print its ARN.",
        discussion: """
            These --env variables shape generated passwords: PASSWORD_LENGTH (1 to 4096), EXCLUDE_CHARACTERS (a \
            string), EXCLUDE_NUMBERS, EXCLUDE_PUNCTUATION, EXCLUDE_UPPERCASE and EXCLUDE_LOWERCASE (default: \
            false), and REQUIRE_EACH_INCLUDED_TYPE (default: true). For the kind 'generated', JSON_KEY names an \
            existing JSON member to replace instead of the whole value.

            The kinds for personal logins need --env MEMBER_OF=ROLE, and the administrator's secret as their only \
            --read-secret or as --env ADMIN_SECRET=NAME. Each person's secret holds JSON like {"username": "alice"}, \
            and needs a schedule: 'conclave secret rotate SECRET --function NAME --every 1d'.

            Example:
              conclave function create shop-db --kind postgresql-single-user --secret 'prod/shop/*'
            """)
    private static let kinds = BuiltInFunction.allCases.map(\.rawValue).joined(separator: ", ")

    @Argument(help: "Name of the function.")
    var name: String
    @Option(help: "A built-in function: \(Self.kinds).")
    var kind: String?
    @Option(help: "A program of your own, as for Lambda.")
    var zipFile: String?
    @Option(help: "MODULE.FUNCTION, if the program is in Python. (default: the zip file has an executable 'bootstrap')")
    var handler: String?
    @Option(help: "A secret or folder that the function may rotate; * matches any characters. Can be repeated.")
    var secret: [String] = []
    @Option(help: "Name of a secret that the function may read, such as the administrator's. Can be repeated.")
    var readSecret: [String] = []
    @Option(help: "ARN of a role that you made yourself, in place of --secret.")
    var role: String?
    @Option(help: "NAME=VALUE for the function's environment. Can be repeated.")
    var env: [String] = []
    @Option(help: ArgumentHelp("How long a step may take.", valueName: "seconds"))
    var timeout = "\(NewFunction.defaultTimeoutSeconds)"
    @Option(help: "Memory of a program, in MiB.")
    var memorySize = NewFunction.defaultMemoryMiB
    @OptionGroup var options: ClientOptions

    private var builtIn: BuiltInFunction? { kind.flatMap { BuiltInFunction(rawValue: $0.trimmed.lowercased()) } }

    private var variables: [String: String] {
        var variables = Dictionary(
            env.map { (String($0.prefix { $0 != "=" }), String($0.drop { $0 != "=" }.dropFirst())) }
        ) { $1 }
        if builtIn?.isPersonal == true, readSecret.count == 1, !readSecret[0].contains("*") {
            variables.merge([BuiltInFunction.administratorVariable: readSecret[0]]) { given, _ in given }
        }
        return variables
    }

    /// The administrator's secret of a personal kind, if the new role needs it and no --read-secret names it.
    private var unlistedAdministrator: String? {
        guard builtIn?.isPersonal == true, role == nil, let name = variables[BuiltInFunction.administratorVariable]
        else { return nil }
        return readSecret.contains(name) ? nil : name
    }

    func validate() throws {
        guard (kind == nil) != (zipFile == nil) else { throw ValidationError("give either --kind or --zip-file") }
        guard kind == nil || builtIn != nil else { throw ValidationError("--kind is one of \(Self.kinds)") }
        guard kind == nil || handler == nil else { throw ValidationError("--handler goes with --zip-file") }
        guard role == nil ? !secret.isEmpty : (secret + readSecret).isEmpty else {
            throw ValidationError("give either --secret or --role")
        }
        guard
            builtIn != .url || ["URL=", "SIGNING_SECRET="].allSatisfy({ name in env.contains { $0.hasPrefix(name) } })
        else {
            throw ValidationError(
                "--kind url needs --env URL=..., and --env SIGNING_SECRET=NAME with --read-secret NAME")
        }
        if let builtIn, builtIn.isPersonal,
            ![BuiltInFunction.roleVariable, BuiltInFunction.administratorVariable].allSatisfy({
                variables[$0]?.isEmpty == false
            })
        {
            throw ValidationError(
                "--kind \(builtIn.rawValue) needs --env MEMBER_OF=ROLE, and the administrator's secret as the only "
                    + "--read-secret or as --env ADMIN_SECRET=NAME")
        }
        if let name = unlistedAdministrator {
            guard !name.contains(where: "*?$".contains) else {
                throw ValidationError("ADMIN_SECRET must name one secret, not a pattern")
            }
            guard !name.hasPrefix("arn:") || !readSecret.isEmpty else {
                throw ValidationError("the function could not read ADMIN_SECRET: add --read-secret with its name")
            }
        }
        guard env.allSatisfy({ $0.contains("=") }) else { throw ValidationError("write --env as NAME=VALUE") }
        for name in secret + readSecret { try NameSelection(name).requireSecrets(advice: "give your own --role") }
    }

    func run() async throws {
        let timeoutSeconds = try RawSetting(text: timeout, origin: "--timeout").parse(
            SettingParser.seconds(in: 1...900))
        let code = try zipFile.map(Self.base64)
        let client = try options.client()
        var readable = try await Self.patterns(for: readSecret, using: client)
        if let name = unlistedAdministrator, !name.hasPrefix("arn:") { readable.append(name) }
        var function = NewFunction(
            name: name, handler: builtIn?.handler ?? handler ?? "bootstrap",
            rotating: try await Self.patterns(for: secret, using: client), reading: readable)
        if handler != nil { function.runtime = "python3.11" }
        function.code = code
        function.role = role
        function.timeoutSeconds = Int64(timeoutSeconds)
        function.memoryMiB = memorySize
        function.variables = variables
        guard try await function.existing(using: client) == nil else {
            throw ClientFailure(
                "the function '\(name)' exists: choose another name, or change it with 'conclave with aws lambda update-function-configuration'"
            )
        }
        let view = try await function.create(using: client)
        try CommandReport(view, text: view.arn + "\n").print(as: options.format)
    }

    /// Turns folders into patterns. A secret's name can end in a slash too, and a role for that one secret must not
    /// cover the folder.
    private static func patterns(for names: [String], using client: APIClient) async throws -> [String] {
        var patterns = names
        for (index, name) in names.enumerated() {
            let selection = NameSelection(name)
            if selection.patternText != name {
                let answer = try await client.call("DescribeSecret") { $0.member("SecretId", name) }
                if answer.code == "ResourceNotFoundException" {
                    patterns[index] = selection.patternText
                } else if answer.status != 200 {
                    throw ClientFailure(
                        "cannot tell whether '\(name)' is a secret or a folder (\(answer.code ?? answer.refusal)); for the folder, "
                            + "write '\(selection.patternText)'")
                }
            }
        }
        return patterns
    }

    /// - Parameter file: A path, optionally with the AWS CLI's `fileb://` prefix.
    private static func base64(of file: String) throws(CommandFailure) -> String {
        let path = String(file.trimmingPrefix("fileb://"))
        guard let zip = try? Data(contentsOf: URL(filePath: path), options: .mappedIfSafe) else {
            throw CommandFailure("'\(path)' is not a readable file")
        }
        guard zip.count < 50 << 20 else { throw CommandFailure("'\(path)' is larger than 50 MiB") }
        return zip.base64EncodedString()
    }
}
