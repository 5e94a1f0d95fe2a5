internal import AWSClient
internal import CommandLine
internal import JSON
internal import RotationClient

extension PlanView {
    /// The secret to rotate instead, if this one is its follower.
    var owner: String? {
        json["Refusal"]?["Code"]?.text == LoginRefusal.Code.owner.rawValue
            ? texts("Members", in: json["Refusal"]).first : nil
    }

    /// The cause of a refusal, and what to do.
    var refusal: String {
        let refusal = json["Refusal"]
        let remedy: String? =
            switch LoginRefusal.Code(rawValue: refusal?["Code"]?.text ?? "") {
            case .form:
                "'conclave secret edit \(name)\(ConnectionFlags().suffix)' changes the value. For a form that cannot rotate in place, rotate a JSON login "
                    + "and build the value from it, as docs/use/run.md#map-variables shows. For another server, give --function."
            case .value:
                "'conclave secret edit' changes a value."
                    + (refusal?["Members"] == nil
                        ? "" : " If a member is not for this login, add --not-a-copy \("\(name)#MEMBER".shellQuoted).")
            case .address where refusal?["Members"] == nil: nil
            case .address:
                "If it is, add\(texts("Members", in: refusal).map { " --same-database \($0.shellQuoted)" }.joined()). "
                    + "If it is another server, add --not-a-copy with the secret's name, or with \("\(name)#MEMBER".shellQuoted) for a member."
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
            case .copies: copiesRemedy
            case .unfinished:
                "Finish it with 'conclave secret rotate \(name)\(ConnectionFlags().suffix)', or end it with 'conclave rotation abandon \(name)\(ConnectionFlags().suffix)'."
            case .owner, .takenOver, .rights, nil: nil
            }
        return [refusal?["Message"]?.text?.asOneLine, remedy].compactMap { $0 }.joined(separator: "\n")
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
}
