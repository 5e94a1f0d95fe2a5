package import Crypto
internal import Encodings
internal import ValueScanning

/// The secrets that hold an owner's login as a URL, in the owner's folder. Its rotation writes them too.
package struct LoginFollowers: Equatable, Sendable {
    /// One secret, in any region. A secret that is created again under its name has another suffix.
    package struct Secret: Hashable, Sendable, CustomStringConvertible {
        private static let suffixLength = 6

        package let name: String
        package let suffix: String

        package init(name: String, suffix: String) {
            self.name = name
            self.suffix = suffix
        }

        /// Parses the end of a secret's ARN. It accepts no character that is special in JSON or in a policy.
        package init?(_ text: some StringProtocol) {
            let (name, suffix) = (text.dropLast(Self.suffixLength + 1), text.suffix(Self.suffixLength))
            guard !name.isEmpty, text.dropFirst(name.count).first == "-",
                name.utf8.allSatisfy({ $0.isASCIIAlphanumeric || $0.isAny(of: "/_+=.@-") }),
                suffix.utf8.allSatisfy(\.isASCIIAlphanumeric)
            else { return nil }
            self.init(name: String(name), suffix: String(suffix))
        }

        package var description: String { "\(name)-\(suffix)" }

        package func arn(partition: String, region: String, account: String) -> String {
            "arn:\(partition):secretsmanager:\(region):\(account):secret:\(self)"
        }
    }

    package static let variable = "LOGIN_COPIES"
    static let ownerVariable = "LOGIN_OWNER"
    /// The names must fit into a step's session token.
    package static let countMax = 10
    package static let byteCountMax = 640

    /// A function that another secret uses too writes the followers only for this one.
    package let owner: String
    /// Sorted by name, and never empty.
    package let secrets: [Secret]

    /// Returns nil if there are no secrets or too many, or one is outside the owner's folder.
    package init?(of owner: String, _ secrets: [Secret]) {
        func folder(_ name: String) -> Substring { name.lastIndex(of: "/").map { name[...$0] } ?? "" }
        guard (1...Self.countMax).contains(secrets.count),
            secrets.map(\.description.utf8.count).reduce(0, +) <= Self.byteCountMax,
            secrets.allSatisfy({ $0.name != owner && folder($0.name) == folder(owner) })
        else { return nil }
        self.owner = owner
        self.secrets = secrets.sorted { $0.name < $1.name }
    }

    init?(variables: [String: String]) throws(LoginRefusal) {
        guard let texts = variables[Self.variable]?.split(separator: ",") else { return nil }
        let secrets = texts.compactMap { Secret($0) }
        guard secrets.count == texts.count, let owner = variables[Self.ownerVariable],
            let followers = Self(of: owner, secrets)
        else {
            throw LoginRefusal(
                .form,
                "The function's variable \(Self.variable) is invalid. It lists up to \(Self.countMax) secrets in the folder "
                    + "of \(Self.ownerVariable), each as its ARN ends.")
        }
        self = followers
    }

    var variables: [String: String] {
        [Self.variable: secrets.map(\.description).joined(separator: ","), Self.ownerVariable: owner]
    }
}

extension LoginShape {
    /// Returns the value as a URL if it names the user and the database of `login`, with whatever password.
    package func followerURL(_ value: SecretBytes, of login: DatabaseLogin) -> DatabaseURL? {
        guard let url = try? DatabaseURL(value), url.parts.password != nil, login.user.map(url.parts.namesUser) == true,
            url.parts.engine.flatMap({ login.engine?.speaksLike($0) }) == true, isSameDatabase(url.parts, as: login)
        else { return nil }
        // Only a pooler removes a suffix. At the login's own address, such a name is another user's.
        let isOfPair = [login.user, login.user.map(DatabaseLogin.otherUser)].contains(url.parts.user)
        return isOfPair || login.server.map { url.parts.isAt($0.description) } != true ? url : nil
    }
}

extension DatabaseURL {
    /// Whether the URL has this password for this user, with or without a pooler's suffix.
    package func hasLogin(_ login: (user: String?, password: SecretBytes)) -> Bool {
        var wanted = LoginParts()
        (wanted.user, wanted.password) = login
        return parts.mayBe(DatabaseLogin(wanted))
    }

    /// Returns the value with the user and the password of `login`. Nil if a client would then read another password,
    /// or reach another database.
    package func follower(of login: DatabaseLogin) -> SecretBytes? {
        guard let password = login.password, case let value = following(user: login.user, password: password),
            let written = try? DatabaseURL(value), written.hasLogin((login.user, password)),
            written.parts.user == parts.user || !parts.omitsDatabase
        else { return nil }
        return value
    }
}
