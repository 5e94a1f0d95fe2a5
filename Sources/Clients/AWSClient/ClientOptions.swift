internal import ArgumentParser
package import CommandLine
internal import Encodings
package import HTTPClient
package import JSON
internal import NIOCore
package import NIOHTTP1

/// The options of commands that call the API as clients, modelled on those of AWS's tools.
package struct ClientOptions: ParsableArguments {
    @Option(help: "Output: text or json.")
    package var format = OutputFormat.text

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    package init() {}

    package func connect() async throws -> CommandClient {
        let settings = try ClientSettings(try identity.settingsSource())
        return CommandClient(
            credentials: try await RenewingCredentials(settings), region: settings.region,
            connection: try await HTTPSConnection.open(settings.endpoint, caFile: settings.caFile))
    }

    /// Creates a client for a command that accepts several nodes.
    package func client() throws(CommandFailure) -> FailoverClient { try FailoverClient(try identity.settingsSource()) }

    package func printResult(_ value: some Encodable, _ text: @autoclosure () -> String) {
        FileHandles.print(format == .json ? JSONText.line(value) : text())
    }
}

/// The API client of one command. None of the responses that it reads contains a secret's value.
package struct CommandClient {
    let credentials: RenewingCredentials
    package let region: String
    let connection: HTTPSConnection

    /// Calls an operation of the Conclave service.
    package func call(_ operation: String, _ members: [String: String?]) async throws -> JSONValue {
        let answer = try await connection.call(
            operation, of: "Conclave", as: try await credentials.current(), region: region
        ) { json in
            for (name, text) in members.compactMapValues({ $0 }) {
                json.name(name)
                json.string(text)
            }
        }
        return try answer.successBody()
    }

    package func secretsManager(_ operation: String, _ write: (inout JSONWriter) -> Void) async throws -> JSONValue {
        try await connection.call(operation, as: try await credentials.current(), region: region, write).successBody()
    }

    /// - Parameter path: The percent-encoded path after `/2015-03-31/functions`.
    package func lambda(_ method: HTTPMethod, _ path: String = "", query: String = "", body: String = "") async throws
        -> SecretsAnswer
    {
        let path = "/2015-03-31/functions" + path
        let body = ByteBuffer(string: body)
        let credentials = try await credentials.current()
        return SecretsAnswer(
            try await connection.send(
                method, path: path, query: query, body: body, to: "lambda", as: credentials, region: region))
    }

    /// Returns the ARN of the identity that signs the calls. Requires no permissions.
    package func callerARN() async throws -> String {
        let form = [("Action", "GetCallerIdentity"), ("Version", "2011-06-15")]
        let answer = try await connection.query(form, of: "sts", as: try await credentials.current(), region: region)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200, let arn = document.text("Arn") else {
            throw ClientFailure(status: answer.status, code: document.text("Code"), message: document.text("Message"))
        }
        return arn
    }

    /// - Parameter ignoredCode: An error code to treat as success.
    @discardableResult
    package func iam(_ action: String, _ form: [String: String], ignoring ignoredCode: String = "") async throws
        -> XMLAnswer
    {
        let form = form.map { (name: $0.key, value: $0.value) } + [("Action", action), ("Version", "2010-05-08")]
        let answer = try await connection.query(form, of: "iam", as: try await credentials.current(), region: region)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 || document.text("Code") == ignoredCode else {
            throw ClientFailure(status: answer.status, code: document.text("Code"), message: document.text("Message"))
        }
        return document
    }
}

extension SecretsAnswer {
    /// - Throws: ``ClientFailure`` with the service's code and message, unless the call succeeded.
    @discardableResult
    package func successBody() throws(ClientFailure) -> JSONValue {
        guard status < 300 else { throw ClientFailure(status: status, code: code, message: message) }
        return json ?? .null
    }
}

extension JSONValue {
    /// Formats a timestamp member as RFC 3339, to whole seconds.
    package func time(_ name: String) -> String? {
        guard case .number(let number)? = self[name], let seconds = UInt32(number.text.prefix { $0 != "." }) else {
            return nil
        }
        return UTCTime(millisecondsSince1970: Int64(seconds) * 1_000).text.prefix(19) + "Z"
    }
}
