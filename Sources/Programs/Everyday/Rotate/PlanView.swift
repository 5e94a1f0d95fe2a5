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
    private static let labelWidth = 11

    let json: JSONValue

    var status: String { json["Status"]?.text ?? "" }
    var isRefused: Bool { status == "refused" }
    var isJSONLogin: Bool { json["Login"]?["Shape"]?.text == LoginShape.Form.json.rawValue }
    var replacedFunction: String? { json["ReplacedFunction"]?.text }
    var hasRunner: Bool { isSet("HasRunner", in: json) }
    /// Nil if the cluster cannot store a binding yet.
    var binding: BoundLogin? { json["Binding"].flatMap { BoundLogin($0) } }

    /// The options that name the changes of the login which `--yes` alone does not confirm.
    var missingOptions: [String] {
        [
            ("ServerMoved", "--host", "Server"), ("UserChanged", "--user", "User"), ("TlsWeakened", "--tls", "Tls"),
            ("AdministratorChanged", "--admin", "Administrator"),
        ].compactMap { change, option, part in
            let value = json["Binding"]?[part]?.text ?? json["Login"]?[part]?.text ?? ""
            return isSet(change, in: json) ? "\(option) \(value.asOneLine.shellQuoted)" : nil
        }
    }

    var holders: HolderList { HolderList(json) }
    var name: String { json["Name"]?.text ?? "" }

    /// The function to register, if any.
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
        let rows = rows(of: login).flatMap { label, lines in
            lines.enumerated().map { index, line in
                let start = index == 0 ? "  \(label):" : ""
                return start + String(repeating: " ", count: max(1, Self.labelWidth - start.count)) + line
            }
        }
        return (["Plan for \(name):"] + rows).joined(separator: "\n")
    }

    /// A row without lines is left out.
    private func rows(of login: JSONValue) -> [(label: String, lines: [String])] {
        let changed = login["OtherUser"] == nil ? "the password" : "the user and the password"
        let (exception, rotation) =
            isSet("LoginsCanFail", in: login) ? (", unless they follow at once", "a") : ("", "the second")
        let lockout =
            "Rotations wait for programs under 'conclave run' and the agent\(exception). Any other that reads the secret "
            + "only once is locked out by \(rotation) rotation. Start it with 'conclave run --restart'."
        return [
            ("Server", [Self.server(of: login)] + texts("SameDatabase", in: login).map { "also reached at \($0)" }),
            ("User", [Self.user(of: login)]),
            ("Before", json["FormerLogin"].map { [Self.server(of: $0), "user \(Self.user(of: $0))"] } ?? []),
            ("Changes", ["\(changed) in \(texts("Changes", in: login).joined(separator: ", "))"]),
            ("Logins", outage(of: login)),
            ("Copies", copiesRow),
            ("Holders", holders.lines()),
            ("Notes", [lockout] + texts("Notes", in: json)),
        ]
    }

    private static func server(of login: JSONValue) -> String {
        [
            "\(engineTitles[login["Engine"]?.text ?? ""] ?? "A server") at \(login["Server"]?.text ?? "")",
            login["Database"]?.text.map { "database \($0)" }, tlsTitles[login["Tls"]?.text ?? ""],
        ].compactMap { $0?.asOneLine }.joined(separator: ", ")
    }

    private static func user(of login: JSONValue) -> String {
        [
            login["User"]?.text, login["OtherUser"]?.text.map { "in turns with \($0)" },
            login["Administrator"]?.text.map { "managed by \($0)" },
        ].compactMap { $0?.asOneLine }.joined(separator: ", ")
    }

    private func outage(of login: JSONValue) -> [String] {
        guard isSet("LoginsCanFail", in: login) else { return ["work with the old password until the next rotation."] }
        let remedy =
            isSet("TakesAdministrator", in: login)
            ? [
                "To avoid that, store a database administrator's URL as a secret, and name that in --admin.",
                "An administrator's secret that only rotations use needs no --admin.",
            ] : ["Only a login in one secret, such as a URL, can avoid that by alternating users."]
        return ["fail after each rotation, until the application has read the new password."] + remedy
    }

    func isSet(_ member: String, in object: JSONValue?) -> Bool {
        if case .bool(true)? = object?[member] { true } else { false }
    }

    func texts(_ member: String, in object: JSONValue?) -> [String] {
        object?.list(member).compactMap { $0.text?.asOneLine } ?? []
    }
}
