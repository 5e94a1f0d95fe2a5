import Testing

@testable import AWSClient
@testable import AgentConfig
@testable import HTTPClient

@testable import Agent

@testable import CommandLine

private let cluster = ["endpoint-url": "https://c.example:8443", "region": "eu-central-1"]

private func source(_ flags: [String: String] = [:], _ variables: [String: String] = [:], file: String? = nil)
    throws(CommandFailure) -> ClientSettingsSource
{
    let file = try file.map { text throws(CommandFailure) in try AgentConfigFile(text, path: "/a.yaml") }
    return ClientSettingsSource(flags: flags, variable: { variables[$0] }, file: file)
}

private func refusal(
    _ flags: [String: String] = [:], _ variables: [String: String] = [:], file: String? = nil, secrets: [String] = []
) -> String? {
    do throws(CommandFailure) {
        let source = try source(flags.merging(["token-file": "/t"]) { given, _ in given }, variables, file: file)
        _ = (try ClientSettings(source), try AgentSettings(source, flags: FileFlags(secrets: secrets)))
    } catch { return error.description }
    return nil
}

@Suite("Agent settings")
struct AgentSettingsTests {
    @Test("flags override variables, variables override the file, and AWS variables apply")
    func precedence() throws {
        let file = "endpoint-url: https://f:1\nregion: f\nca-bundle: /f"
        let variables = ["AWS_ENDPOINT_URL": "https://v:1", "AWS_REGION": "v", "HOME": "/h"]
        let settings = try ClientSettings(try source(["region": "flag"], variables, file: file))
        #expect(settings.region == "flag" && settings.endpoint.url == "https://v:1" && settings.caFile == "/f")
        #expect(
            try ClientSettings(try source(["endpoint-url": "https://c"], ["AWS_DEFAULT_REGION": "d", "HOME": "/h"]))
                .region == "d")
    }

    @Test("the identity comes from the highest-priority source; among variables an access key wins, as in AWS's tools")
    func identity() throws {
        let all = [
            "AWS_ACCESS_KEY_ID": "A", "AWS_WEB_IDENTITY_TOKEN_FILE": "/t", "AWS_PROFILE": "default", "HOME": "/h",
        ]
        func identity(_ flags: [String: String], without names: [String] = [], file: String? = nil) throws
            -> ClientIdentity
        {
            try ClientIdentity(try source(flags, all.filter { !names.contains($0.key) }, file: file))
        }
        #expect(try identity([:]) == .environmentVariables)
        #expect(try identity([:], without: ["AWS_ACCESS_KEY_ID"]) == .webIdentity(tokenFile: "/t"))
        #expect(
            try identity([:], without: ["AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE"])
                == .profile("default", file: "/h/.aws/credentials"))
        #expect(try identity(["profile": "default"]) == .profile("default", file: "/h/.aws/credentials"))
        #expect(throws: CommandFailure.self) { try identity(["profile": "unknown"]) }
        #expect(try identity(["shared-credentials-file": "~/c"]) == .profile("default", file: "/h/c"))
        #expect(try identity([:], file: "web-identity-token-file: /f") == .environmentVariables)
        let elsewhere = ["AWS_SHARED_CREDENTIALS_FILE": "/dev/null", "HOME": "/h"]
        #expect(
            try ClientIdentity(try source([:], elsewhere, file: "web-identity-token-file: /f"))
                == .webIdentity(tokenFile: "/f"))
        #expect(try ClientIdentity(try source([:], ["HOME": "/h"])) == .profile("default", file: "/h/.aws/credentials"))
    }

    @Test(
        "endpoints are accepted in the forms that SDKs use",
        arguments: [
            ("https://c.example", "c.example"), ("HTTPS://c.example:443/", "c.example"),
            ("https://127.0.0.1:8443", "127.0.0.1:8443"),
            ("https://[::1]:1", "[::1]:1"),
        ])
    func endpoints(text: String, host: String) throws { #expect(try APIEndpoint.parse(text).hostHeader == host) }

    @Test("an invalid setting is refused with its name and source")
    func refusals() {
        #expect(refusal()?.hasPrefix("no cluster to ask: give --endpoint-url, or AWS_ENDPOINT_URL") == true)
        #expect(
            refusal([:], ["AWS_ENDPOINT_URL": "http://c"])?.hasPrefix(
                "'http://c' (AWS_ENDPOINT_URL) does not begin with https") == true)
        #expect(refusal(["endpoint-url": "https://c/path"])?.contains("is not an address like") == true)
        #expect(refusal(cluster, ["AWS_WEB_IDENTITY_TOKEN_FILE": "/t"])?.hasPrefix("no role for the token") == true)
        #expect(
            refusal(cluster.merging(["role-arn": "app"]) { $1 }, ["HOME": "/"])?.hasPrefix(
                "'app' (--role-arn) is not the ARN") == true)
        for listener in ["0.0.0.0:1", "[::]:1", "10.0.0.1:1", "example.org:1"] {
            #expect(
                refusal(cluster.merging(["listen": listener]) { $1 }, ["HOME": "/"])?.contains(
                    "can be reached from other machines") == true)
        }
        #expect(refusal(cluster.merging(["listen": "none"]) { $1 }, ["HOME": "/"])?.hasPrefix("nothing to do") == true)
        #expect(refusal(cluster, ["HOME": "/"], secrets: ["a=/x", "b=/x"]) == "'/x' is the path of two secrets")
        #expect(refusal(cluster, ["HOME": "/"], secrets: ["a"])?.contains("(--secret) is not NAME=PATH") == true)
        let directory = "ends in '/', and so it names a directory"
        #expect(
            refusal(cluster.merging(["token-file": "/"]) { $1 }, ["HOME": "/"])?.hasPrefix(
                "'/' (--token-file) \(directory)") == true)
        #expect(
            refusal(cluster, ["HOME": "/"], secrets: ["a=/x/"])?.hasPrefix("'a=/x/' (--secret) \(directory)") == true)
        #expect(refusal(cluster, ["HOME": "/"], file: "secrets: [{name: a, path: /x/}]")?.contains(directory) == true)
        #expect(refusal(cluster, ["HOME": "/"]) == nil)
    }

    @Test("the config file can list secrets")
    func secrets() throws {
        let file = """
            secrets:
              - name: prod/db
                path: /run/app/db
              - {name: old, path: /run/app/old, mode: 0440, owner: "0:7", version-stage: AWSPREVIOUS}
            """
        let found = try AgentSettings(
            try source(["listen": "none"], file: file), flags: FileFlags(secrets: ["a=b=/c", "a#b=/d"])
        ).files
        #expect(
            found.flatMap(\.references) == [
                ValueReference(id: "prod/db"), ValueReference(id: "old", stage: "AWSPREVIOUS"),
                ValueReference(id: "a=b"), ValueReference(id: "a", member: "b"),
            ])
        #expect(found[0].file == OutputFile(path: "/run/app/db", mode: 0o400, owner: nil))
        #expect(found[1].file == OutputFile(path: "/run/app/old", mode: 0o440, owner: FileOwner(user: 0, group: 7)))
        #expect(found[2].file == OutputFile(path: "/c", mode: 0o400, owner: nil))
    }

    @Test(
        "an invalid config file is refused",
        arguments: [
            ("secret: x", "unknown name 'secret'"), ("region: [a]", "must be a single value"),
            ("secrets: x", "must be a list"),
            ("- x", "must be a mapping"), ("secrets: [{name: x}]", "secret 1 in '/a.yaml' needs a name and a path"),
            ("secrets: [{name: x, path: /x, mode: 999}]", "'999' (mode of secret 1"),
            ("secrets: [{name: x, path: /x, stage: y}]", "unknown name 'stage'"), ("a: b: c", "is not valid YAML"),
            ("secrets: [{name: x#a, member: b, path: /x}]", "has a member in its name, too"),
            ("secrets:\n- name: x\n  member:\n  path: /x", "has an empty member"),
            ("secrets: [{name: x, member: '', path: /x}]", "has an empty member"),
            ("templates: x", "must be a list"),
            ("templates: [{path: /x}]", "template 1 in '/a.yaml' needs a template and a path"),
        ])
    func files(text: String, reason: String) { #expect(refusal(file: text)?.contains(reason) == true) }

    @Test(
        "a mode that a YAML tool has rewritten in decimal is refused",
        arguments: [
            0o400, 0o440, 0o444, 0o600, 0o640, 0o644, 0o660, 0o664, 0o666, 0o700, 0o750, 0o755, 0o770, 0o775, 0o777,
        ])
    func decimalModes(meant: Int) {
        #expect(
            refusal(file: "secrets: [{name: x, path: /x, mode: \(meant)}]")?.contains(
                "like \"0\(String(meant, radix: 8))\"") == true)
    }

    @Test(
        "common modes need no leading zero",
        arguments: ["400", "440", "444", "600", "640", "644", "660", "750", "0404"])
    func octalModes(text: String) throws { #expect(Int(try SecretFileSpec.parseMode(text)) == Int(text, radix: 8)) }

    @Test("other empty settings are listed, and an explicit null is not")
    func emptySettings() throws {
        let text = "role-arn:\nsecrets: [{name: x, path: /x, member: null, version-stage: ''}]"
        let file = try AgentConfigFile(text, path: "f")
        #expect(file.emptySettings == ["role-arn of 'f'", "version-stage of secret 1 in 'f'"])
    }

    @Test("the endpoint of one service is enough, and serves no other", arguments: AWSService.allCases.dropFirst())
    func singleEndpoint(service: AWSService) throws {
        let variables = [service.endpointVariable: "https://c.example:8443", "AWS_ACCESS_KEY_ID": "A"]
        let settings = try ClientSettings(try source(["region": "r"], variables))
        let callable = AWSService.allCases.filter { (try? settings.endpointsToCall(for: $0.rawValue)) != nil }
        #expect(callable == [service])
    }

    @Test(
        "a misspelled variable is refused",
        arguments: [
            "LISTN", "ROLE_ARN", "RELOAD_COMAND", "ONCE", "RELOAD_CMD", "REFRESH", "REFRESH_INTERVAL", "ENDPOINT",
        ])
    func misspelledVariable(name: String) {
        #expect(throws: CommandFailure.self) { try IgnoredSettings.refuseVariables(among: ["CONCLAVE_AGENT_" + name]) }
    }

    @Test("settings and unrelated variables pass", arguments: ["LISTEN", "CONFIG", "SERVICE_HOST", "PORT", "VERSION"])
    func otherVariable(name: String) throws {
        try IgnoredSettings.refuseVariables(among: ["CONCLAVE_AGENT_" + name, "CONCLAVE_DATA_DIR"])
    }

    @Test("an unrelated variable is logged, unless Kubernetes has set it for a Service")
    func unknownVariables() {
        let names = ["LISTEN", "SERVICE_HOST", "SERVICE_PORT_HTTP", "PORT", "PORT_80_TCP_ADDR", "TOKEN"]
        let unknown = IgnoredSettings.unknownVariables(among: names.map { "CONCLAVE_AGENT_" + $0 } + ["HOME"])
        #expect(unknown == ["CONCLAVE_AGENT_TOKEN"])
    }

    @Test("values in printed commands are shell-quoted")
    func quoting() { #expect("/it's $HOME".shellQuoted == #"'/it'\''s $HOME'"#) }
}
