internal import Access
internal import ArgumentParser
internal import Gateway
internal import JSON
internal import NIOCore
internal import NIOHTTP1
internal import enum Node.WallClock
internal import OpenSSL

/// The options of commands that are clients of the API, like AWS's own.
struct ClientOptions: ParsableArguments {
    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: AgentCommands.Identity

    func connect() async throws -> CommandClient {
        let settings = try AgentSettings(try identity.source())
        return CommandClient(
            credentials: try await CredentialsFetcher(settings: settings).fetch(), region: settings.region,
            connection: try await ClusterConnection.open(settings.endpoint, authoritiesFile: settings.authoritiesFile))
    }

    func show(_ value: some Encodable, _ text: @autoclosure () -> String) { FileHandles.print(format == .json ? JSONText.line(value) : text()) }
}

/// The API for one command. No answer that it reads has a secret's value.
struct CommandClient {
    let credentials: AccessCredentials
    let region: String
    let connection: ClusterConnection

    /// Calls an operation of our own service.
    func call(_ operation: String, _ members: [String: String?]) async throws -> JSONValue {
        let answer = try await connection.call(operation, of: "Conclave", as: credentials, region: region) { json in
            for (name, text) in members.compactMapValues({ $0 }) {
                json.name(name)
                json.string(text)
            }
        }
        return try answer.accepted()
    }

    /// - Parameter path: Behind that of all functions, percent-encoded.
    func lambda(_ method: HTTPMethod, _ path: String = "", query: String = "", body: String = "") async throws -> SecretsAnswer {
        let path = "/2015-03-31/functions" + path
        let body = ByteBuffer(string: body)
        var headers = [(name: "host", value: connection.endpoint.hostHeader)]
        if let token = credentials.sessionToken { headers.append(("x-amz-security-token", token)) }
        headers += RequestSigner(accessKeyID: credentials.accessKeyID, secret: credentials.secret, region: region, service: "lambda")
            .sign(method: method.rawValue, path: path, query: query, headers: headers, body: body.readableBytesSpan, now: WallClock.milliseconds)
        return SecretsAnswer(try await connection.send(method, query.isEmpty ? path : "\(path)?\(query)", headers: headers, body: body))
    }

    /// - Parameter harmless: The code of an error that is as good as a success.
    @discardableResult
    func iam(_ action: String, _ form: [String: String], unless harmless: String = "") async throws -> XMLAnswer {
        let form = form.map { (name: $0.key, value: $0.value) } + [("Action", action), ("Version", "2010-05-08")]
        let answer = try await connection.query(form, of: "iam", as: credentials, region: region)
        let document = XMLAnswer(body: answer.body)
        guard answer.status == 200 || document.text("Code") == harmless else {
            throw AgentFailure(status: answer.status, code: document.text("Code"), message: document.text("Message"))
        }
        return document
    }
}

extension SecretsAnswer {
    /// - Throws: The refusal, in the service's words.
    @discardableResult
    func accepted() throws(AgentFailure) -> JSONValue {
        guard status < 300 else { throw AgentFailure(status: status, code: code, message: message) }
        return members ?? .null
    }
}

extension JSONValue {
    /// The elements of a member that is an array.
    func list(_ name: String) -> [JSONValue] { if case .array(let values)? = self[name] { values } else { [] } }

    /// A member that is a time, to the second.
    func time(_ name: String) -> String? {
        guard case .number(let number)? = self[name], let seconds = UInt32(number.text.prefix { $0 != "." }) else { return nil }
        return UTCTime(millisecondsSince1970: Int64(seconds) * 1_000).text.prefix(19) + "Z"
    }
}
