internal import AWSClient
internal import CommandLine
internal import JSON
internal import RotationClient

/// The output of PlanRotation, in the words of the command line.
struct PlanView {
    private static let engineTitles = [
        "postgres": "PostgreSQL", "mysql": "MySQL", "mariadb": "MariaDB", "valkey": "Valkey or Redis",
    ]
    private static let tlsTitles = [
        "verify": "verified TLS", "verify-ca": "TLS without a check of the host name", "off": "no TLS",
    ]

    let json: JSONValue

    var status: String { json["Status"]?.text ?? "" }
    var copies: [String] { texts("Copies", in: json) }
    var replacedFunction: String? { json["ReplacedFunction"]?.text }
    var hasRunner: Bool { if case .bool(true)? = json["HasRunner"] { true } else { false } }
    /// The new server of a bare password, if only an edit of a sibling has led there.
    var movedServer: String? { json["ServerMoved"] == nil ? nil : json["Login"]?["Server"]?.text }

    private var name: String { json["Name"]?.text ?? "" }

    /// Nil unless the plan is ready.
    var function: NewFunction? {
        guard let planned = json["Function"], let functionName = planned["Name"]?.text, let kind = planned["Kind"]?.text
        else { return nil }
        var function = NewFunction(
            name: functionName, handler: BuiltInFunction.prefix + kind, rotating: [name],
            reading: texts("Reads", in: planned))
        function.variables = planned["Variables"]?.textMembers ?? [:]
        return function
    }

    /// Nil if the login is not known.
    var text: String? {
        guard let login = json["Login"] else { return nil }
        func text(_ member: String) -> String? { login[member]?.text?.asOneLine }
        func isSet(_ member: String) -> Bool { if case .bool(true)? = login[member] { true } else { false } }
        let server = [
            "\(Self.engineTitles[text("Engine") ?? ""] ?? "A server") at \(text("Server") ?? "")",
            text("Database").map { "database \($0)" }, Self.tlsTitles[text("Tls") ?? ""],
        ]
        let user = [
            text("User"), text("OtherUser").map { "in turns with \($0)" },
            text("Administrator").map { "managed by \($0)" },
        ]
        let remedy =
            isSet("TakesAdministrator")
            ? "To avoid that, store a database administrator's URL as a secret, and name that in --admin.\n"
                + "           An administrator's secret that only rotations use needs no --admin."
            : "Only a login in one secret, such as a URL, can avoid that by alternating users."
        let logins =
            isSet("LoginsCanFail")
            ? "fail after each rotation, until the application has read the new password.\n           \(remedy)"
            : "do not fail, since the old password works until the next rotation."
        let notes =
            [
                "A program that reads the secret only once is locked out by \(isSet("LoginsCanFail") ? "a" : "the second") rotation. "
                    + "Start it with 'conclave run --restart'."
            ] + texts("Notes", in: json)
        return """
            Plan for \(name):
              Server:  \(server.compactMap { $0 }.joined(separator: ", "))
              User:    \(user.compactMap { $0 }.joined(separator: ", "))
              Changes: \(text("OtherUser") == nil ? "the password" : "the user and the password") in \(texts("Changes", in: login).joined(separator: ", "))
              Logins:  \(logins)\(copies.isEmpty ? "" : "\n  Stale:   " + copies.joined(separator: ", "))
            \(notes.joined(separator: "\n"))
            """
    }

    /// The cause of a refusal, and what to do.
    var refusal: String {
        let refusal = json["Refusal"]
        let remedy: String? =
            switch LoginRefusal.Code(rawValue: refusal?["Code"]?.text ?? "") {
            case .form:
                "'conclave secret edit \(name)\(ConnectionFlags().suffix)' changes the value. For a form that cannot rotate in place, rotate a JSON login "
                    + "and build the value from it, as docs/use/run.md#map-variables shows. For another server, give --function."
            case .member:
                "Name one, and repeat your options:"
                    + texts("Members", in: refusal).map {
                        "\n  conclave secret rotate \("\(name)#\($0)".shellQuoted)\(ConnectionFlags().suffix)"
                    }
                    .joined()
            case .engine:
                "For a database, add --engine with postgres, mysql, mariadb or valkey. For any other server, give --function."
            case .host: "Add --host HOST:PORT."
            case .user: "Add --user NAME."
            case .tls: "Use --tls verify or verify-ca, and start the runner with the server's CA as --trust-file."
            case .administrator where !isSeparate: nil
            case .administrator:
                "Leave --admin out, or \(singleSecretAdvice)"
            case .copies:
                "  \(copies.joined(separator: "\n  "))\nIf no program uses a copy, delete it or add --allow-copies. Otherwise give it "
                    + "a database user of its own"
                    + (canMergeCopies ? ", or \(singleSecretAdvice)" : ".")
            case .unfinished:
                "Finish it with 'conclave secret rotate \(name)\(ConnectionFlags().suffix)', or end it with 'conclave rotation abandon \(name)\(ConnectionFlags().suffix)'."
            case nil: nil
            }
        return [refusal?["Message"]?.text?.asOneLine, remedy].compactMap { $0 }.joined(separator: "\n")
    }

    /// Whether one JSON secret could replace the login and its copies. A copy in another environment would stay behind.
    private var canMergeCopies: Bool {
        let folder = name.lastIndex(of: "/").map { String(name[...$0]) } ?? ""
        return json["Login"]?["Shape"]?.text != "members" && copies.allSatisfy { $0.hasPrefix(folder) }
    }

    /// Starts from the stored values, since the imported file may have a password that has rotated since.
    private var singleSecretAdvice: String {
        let folder = name.lastIndex(of: "/").map { String(name[...$0]) } ?? "FOLDER/"
        return """
            keep the variables in one JSON secret, in which the user, the password and URLs change together:
              conclave secret export \(folder) --format json | conclave secret set \(folder)env
            The application then reads it with 'conclave run --secret \(folder)env', or under 'secrets:' in place of the folder \
            in .conclave.yaml. Once it does, delete the separate secrets, and rotate \(folder)env.
            """
    }

    /// Whether the user and the password are separate variables.
    private var isSeparate: Bool {
        if case .bool(false)? = json["Login"]?["TakesAdministrator"] { true } else { false }
    }

    private func texts(_ member: String, in object: JSONValue?) -> [String] {
        object?.list(member).compactMap { $0.text?.asOneLine } ?? []
    }
}
