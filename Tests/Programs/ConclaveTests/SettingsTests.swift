import ArgumentParser
import Logging
import Testing

@testable import CommandLine

@testable import Encodings

@testable import Operator

@testable import conclave

/// Resolves the settings as `conclave serve` would. A data directory is always supplied.
private func settings(
    _ flags: [String: String] = [:], variables: [String: String] = [:], file: String? = nil
) throws(CommandFailure) -> ServeSettings {
    let file = try file.map { text throws(CommandFailure) in
        try SettingsFile(text, path: "/etc/c.yaml", names: ServeSettings.names, listNames: ServeSettings.listSettings)
    }
    return try ServeSettings(
        SettingsSource(
            flags: flags.merging(["data-dir": "/d"]) { given, _ in given }, environmentValue: { variables[$0] },
            file: file))
}

private func refusal(_ flags: [String: String] = [:], variables: [String: String] = [:], file: String? = nil) -> String?
{
    do throws(CommandFailure) { _ = try settings(flags, variables: variables, file: file) } catch {
        return error.description
    }
    return nil
}

@Suite("Settings")
struct SettingsTests {
    @Test("flags override variables, and variables override the file")
    func precedence() throws {
        let file = "listen: 127.0.0.1:1\npeer-listen: 127.0.0.1:2\nops-listen: 127.0.0.1:3"
        let variables = ["CONCLAVE_LISTEN": "127.0.0.1:4", "CONCLAVE_PEER_LISTEN": "127.0.0.1:5"]
        let found = try settings(["listen": "127.0.0.1:6"], variables: variables, file: file)
        #expect([found.port, found.peerPort, found.opsAddress?.port] == [6, 5, 3])
    }

    @Test(
        "an invalid address is refused with its setting and source",
        arguments: ["listen", "peer-listen", "ops-listen", "peer-advertise", "api-advertise", "join"])
    func origins(name: String) {
        let variable = EnvironmentVariables.name(of: name)
        #expect(refusal([name: "nowhere"])?.hasPrefix("'nowhere' (--\(name)) is not an address") == true)
        #expect(
            refusal(variables: [variable: "nowhere"])?.hasPrefix("'nowhere' (\(variable)) is not an address") == true)
        #expect(
            refusal(file: "\(name): nowhere")?.hasPrefix("'nowhere' (\(name) in '/etc/c.yaml') is not an address")
                == true)
    }

    @Test("a wildcard or empty host is refused with a hint at the unspecified address", arguments: ["*:8443", ":8443"])
    func everywhere(text: String) {
        for name in ["listen", "peer-listen", "ops-listen"] {
            #expect(refusal([name: text])?.contains("write 0.0.0.0:8443, or [::]:8443") == true)
        }
    }

    @Test("the unspecified address is never advertised", arguments: ["0.0.0.0", "0", "[::]", "[0::0]"])
    func unspecifiedAddress(host: String) throws {
        #expect(refusal(["peer-advertise": "\(host):1"])?.contains("stands for every address") == true)
        let message = refusal(variables: ["CONCLAVE_PEER_LISTEN": "\(host):1"])
        #expect(message?.hasPrefix("'\(host):1' (CONCLAVE_PEER_LISTEN) stands for every address") == true)
        #expect(
            try settings(["listen": "\(host):1", "peer-advertise": "n:2"]).apiAddress(port: 1)?.description == "n:1")
    }

    @Test("the advertised API host is in the certificate, whichever setting provides it")
    func apiHosts() throws {
        let everywhere = try settings([
            "listen": "0.0.0.0:1", "peer-listen": "0.0.0.0:2", "peer-advertise": "node-2.example:2",
        ])
        #expect(
            everywhere.apiAddress(port: 1)?.host == "node-2.example" && everywhere.apiHosts.contains("node-2.example"))
        let named = try settings(["listen": "127.0.0.1:0", "api-advertise": "a.example:1", "tls-names": "b.example"])
        #expect(named.apiHosts == ["b.example", "127.0.0.1", "a.example"])
    }

    @Test(
        "lists allow spaces, and YAML sequences in the file",
        arguments: [
            "tls-names: a.example, 10.0.0.1 ,b.example,", "tls-names: [a.example, 10.0.0.1, b.example]",
            "tls-names:\n- a.example\n- 10.0.0.1, b.example\n",
        ])
    func lists(file: String) throws {
        #expect(try settings(file: file).tlsNames == ["a.example", "10.0.0.1", "b.example"])
    }

    @Test("every setting of the kernel and of the capabilities is a flag of the same name")
    func flagNames() throws {
        #expect(
            Set(["data-dir", "tls-names", "snapshot-url", "audit-ca-file", "s3-kms-key-id"]).isSubset(
                of: ServeSettings.names))
        let flags = try ServeFlags.parse(ServeSettings.names.flatMap { ["--\($0)", "value of \($0)"] })
        #expect(
            flags.settingValues == Dictionary(uniqueKeysWithValues: ServeSettings.names.map { ($0, "value of \($0)") }))
    }

    @Test("join addresses are a list")
    func members() throws {
        #expect(try settings(["join": "a:1, [::1]:2"]).joinAddresses.map(\.description) == ["a:1", "[::1]:2"])
        #expect(try settings(file: "join: [a:1, 'b:2']").joinAddresses.map(\.description) == ["a:1", "b:2"])
        #expect(refusal(["join": "a:1, b"])?.hasPrefix("'b' (--join) ") == true)
        #expect(refusal(file: "listen: [a:1, b:2]") == "'listen' in '/etc/c.yaml' must be a single value")
    }

    @Test(
        "an empty value in the file counts as unset",
        arguments: [
            "ops-listen:", "ops-listen: ~", "ops-listen: null", "ops-listen: ''", "~", "", "# nothing",
            "tls-names: []\njoin:\nlog-level:",
        ])
    func empty(file: String) throws {
        let found = try settings(file: file)
        #expect(
            found.opsAddress == nil && found.tlsNames.isEmpty && found.joinAddresses.isEmpty && found.logLevel == .info)
    }

    @Test("an empty flag is refused for a single value and clears a list")
    func emptyFlags() throws {
        for name in ["data-dir", "seal-key-file", "listen", "join-token-file", "log-level"] {
            #expect(refusal([name: ""])?.hasPrefix("'' (--\(name)) ") == true)
        }
        #expect(try settings(["join": "", "tls-names": ""], file: "join: a:1\ntls-names: a").joinAddresses.isEmpty)
    }

    @Test("enumerated values are case-insensitive", arguments: ["INFO", "Info", " info "])
    func levels(text: String) throws {
        #expect(try settings(["log-level": text]).logLevel == .info)
        #expect(refusal(["log-level": "loud"])?.contains("trace, debug, info") == true)
        #expect(OutputFormat(argument: "JSON") == .json)
    }

    @Test("numbers outside their range are refused", arguments: ["0", "-1", "many", "1.5", "9999999999999999999999"])
    func numbers(text: String) {
        #expect(
            refusal(["connections-max": text])
                == "'\(text)' (--connections-max) is not a whole number from 1 to 1000000")
    }

    @Test("trusted proxies are addresses or networks, and never everybody")
    func trustedProxies() throws {
        #expect(try settings(file: "proxy-protocol-from: [10.0.0.5, 10.0.1.0/28, fd00::/64]").trustedProxies.count == 3)
        for (text, reason) in [
            ("0.0.0.0/0", "any client"), ("::/0", "any client"), ("::ffff:0:0/96", "any client"),
            ("0.0.0.0", "any client"),
            ("10.0.0.5/8", "write 10.0.0.5 for one"), ("lb.example", "not an IP"), ("10.0.0.5:443", "not an IP"),
        ] {
            #expect(refusal(["proxy-protocol-from": text])?.contains(reason) == true, "\(text)")
        }
    }

    @Test(
        "names that are invalid in a certificate are refused",
        arguments: ["b\u{FC}cher.example", "a b", "https://a.example", "a_b/c"])
    func names(text: String) {
        #expect(
            refusal(["tls-names": "ok.example,\(text)"])?.hasPrefix("'\(text)' (--tls-names) is not a DNS name") == true
        )
    }
}

@Suite("The settings file")
struct SettingsFileTests {
    @Test(
        "an error is reported on one line, with its location",
        arguments: [
            ("listen: a:1\nlisten: b:1", "'listen' appears twice"), ("listn: a:1", "unknown setting 'listn'"),
            ("- a", "one mapping"),
            ("data-dir=/d", "one mapping"),
            (
                "log-level: info\nlisten: *:8443",
                "line 2: did not find expected alphabetic or numeric character; put a value that begins with * or ["
            ),
            ("listen: [::]:8443", "into quotes"), ("\tlisten: a:1", "line 1: "),
        ])
    func faults(text: String, expected: String) {
        let message = refusal(file: text)
        #expect(
            message?.contains(expected) == true && message?.contains("'/etc/c.yaml'") == true, "\(message ?? "nothing")"
        )
        #expect(message?.contains("\n") == false)
    }

    @Test("Windows line endings are accepted")
    func lineEnds() throws {
        #expect(try settings(file: "listen: 127.0.0.1:1\r\ntls-names:\r\n  - a\r\n  - b\r\n").tlsNames == ["a", "b"])
    }
}

@Suite("Environment variables")
struct VariableTests {
    @Test("only unknown variables are reported")
    func unknown() {
        let names = ["LISTEN", "CONFIG", "JOIN_TOKEN", "SECRET_ACCESS_KEY", "STATE_DIR", "LISTN", "DATADIR"].map {
            "CONCLAVE_" + $0
        }
        #expect(
            EnvironmentVariables.unknownNames(among: names, settings: ServeSettings.names) == [
                "CONCLAVE_DATADIR", "CONCLAVE_LISTN",
            ])
    }

    @Test("Kubernetes variables for a service named conclave are not reported")
    func services() {
        let suffixes = [
            "SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_API", "PORT", "PORT_8443_TCP", "PORT_8443_TCP_ADDR",
        ]
        let names = suffixes.map { "CONCLAVE_" + $0 } + suffixes.map { "CONCLAVE_PEERS_" + $0 }
        #expect(EnvironmentVariables.unknownNames(among: names, settings: ServeSettings.names).isEmpty)
        #expect(
            EnvironmentVariables.unknownNames(among: ["CONCLAVE_PORT"], settings: ServeSettings.names) == [
                "CONCLAVE_PORT"
            ])
    }
}
