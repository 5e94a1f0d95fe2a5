internal import AWSClient

/// The function's variables that hold a shape. A function without them rotates a JSON login.
extension LoginShape {
    package static let formVariable = "LOGIN_SHAPE"

    package init(variables: [String: String]) throws(LoginRefusal) {
        func value<Value>(_ name: String, _ parse: (String) -> Value?) throws(LoginRefusal) -> Value? {
            guard let text = variables[name] else { return nil }
            guard let value = parse(text) else {
                throw LoginRefusal(.form, "The function's variable \(name) is invalid.")
            }
            return value
        }
        let form = try value(Self.formVariable, Form.init)
        self.init(form: form ?? .json)
        guard form != nil else { return }
        sources = try value("LOGIN_SOURCES", LoginSources.init) ?? sources
        engine = try value("LOGIN_ENGINE", LoginEngine.init(name:))
        user = variables["LOGIN_USER"]
        database = variables["LOGIN_DATABASE"]
        server = try value("LOGIN_SERVER", LoginServer.init)
        writtenServer = variables["LOGIN_WRITTEN_SERVER"]
        addresses = variables["LOGIN_ADDRESSES"]?.split(separator: " ").map(String.init)
        tls = try value("LOGIN_TLS", TLSMode.init(rawValue:))
        administrator = variables[BuiltInFunction.administratorVariable]
        notCopies = variables["LOGIN_NOT_COPIES"]?.split(separator: "\n").map(String.init) ?? []
        followers = try LoginFollowers(variables: variables)
    }

    /// The names of the variables that a set-up may have filled from a secret's value.
    package var variablesFromValues: [String] {
        ["LOGIN_WRITTEN_SERVER", "LOGIN_ADDRESSES"]
            + (siblings.isEmpty ? [] : ["LOGIN_USER", "LOGIN_DATABASE", "LOGIN_SERVER"])
    }

    /// Empty for a plain JSON login.
    package var variables: [String: String] {
        guard self != LoginShape(form: .json) else { return [:] }
        return [
            Self.formVariable: form.rawValue, "LOGIN_SOURCES": sources == LoginSources() ? nil : sources.description,
            "LOGIN_ENGINE": engine?.rawValue, "LOGIN_USER": user, "LOGIN_DATABASE": database,
            "LOGIN_SERVER": server?.description, "LOGIN_WRITTEN_SERVER": writtenServer, "LOGIN_TLS": tls?.rawValue,
            "LOGIN_NOT_COPIES": notCopies.isEmpty ? nil : notCopies.joined(separator: "\n"),
            "LOGIN_ADDRESSES": addresses?.joined(separator: " "), BuiltInFunction.administratorVariable: administrator,
        ].compactMapValues { $0 }.merging(followers?.variables ?? [:]) { $1 }
    }
}
