internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import JSON
package import RotationClient
internal import SecretReader

/// What `secret rotate` is told about a database login. The rotation keeps it, so it is given once.
struct LoginOptions: ParsableArguments {
    @Option(
        help: .init(
            "Alternate two users, so that the old login keeps working. This secret has the URL or the JSON login of a database administrator.",
            valueName: "secret"), completion: .secretName)
    var admin: String?

    @Option(
        help: .init("How the rotation connects. (default: verify, unless the login turns TLS off)", valueName: "mode"))
    var tls: TLSMode?

    @Option(
        help:
            "HOST[:PORT][/DATABASE] of the primary server, if the login names none that a runner can reach. Also confirms a new server."
    )
    var host: String?

    @Option(
        help: .init(
            "Another HOST[:PORT] of the same database, such as a pooler's. URLs with that address then rotate too. Repeatable.",
            valueName: "address"))
    var sameDatabase: [String] = []

    @Option(help: "The database user, if no secret or member names it. Also confirms a new user.")
    var user: String?

    @Option(help: "The kind of server, if nothing else shows it.")
    var engine: LoginEngine?

    @Option(
        help: .init(
            "A secret, SECRET#MEMBER or ssm:PARAMETER that has the same password, but is not this login. Repeatable.",
            valueName: "name"), completion: .secretName)
    var notACopy: [String] = []

    var isGiven: Bool {
        admin != nil || tls != nil || host != nil || user != nil || engine != nil || !sameDatabase.isEmpty
            || !notACopy.isEmpty
    }

    func validate() throws {
        for (flag, text) in [("--admin", admin), ("--host", host), ("--user", user)]
            + sameDatabase.map({ ("--same-database", $0) }) + notACopy.map({ ("--not-a-copy", $0) })
        {
            guard text?.isEmpty != true else { throw ValidationError("\(flag) is empty") }
            // The message must not repeat a URL, which has a password.
            guard text?.contains("://") != true else {
                throw ValidationError(
                    flag == "--admin"
                        ? "--admin takes the name of a secret; store the URL with 'conclave secret set' first"
                        : "\(flag) takes no URL")
            }
        }
    }

    /// Writes the members of PlanRotation.
    func write(to json: inout JSONWriter) {
        json.member("AdminSecretId", ifPresent: admin)
        json.member("Tls", ifPresent: tls?.rawValue)
        json.member("Host", ifPresent: host)
        if !sameDatabase.isEmpty { json.array("SameDatabase", sameDatabase) { $0.string($1) } }
        if !notACopy.isEmpty { json.array("NotCopies", notACopy) { $0.string($1) } }
        json.member("User", ifPresent: user)
        json.member("Engine", ifPresent: engine?.rawValue)
    }
}

extension TLSMode: ExpressibleByArgument {}

extension LoginEngine: ExpressibleByArgument {
    package init?(argument: String) { self.init(name: argument.lowercased()) }
}
