import Crypto
import RotationClient

extension FuzzTarget {
    /// Database URLs and JSON environments, which any writer of a secret can give to a node and to a runner.
    static let logins = FuzzTarget(
        "logins",
        texts: [
            "postgresql+psycopg2://a%40b:p%2F@[::1]:5432/shop?sslmode=require&x=1\n",
            "jdbc:mariadb://db/shop?user=app&password=p%26w", "redis://:pw@cache/0",
            #"{"DB_HOST": "db", "DB_PORT": 3306, "DB_USER": "a", "DB_PASS": "b", "URL": "mysql://a:b@pool/c?socket=/d"}"#,
        ]
    ) { input in
        let value = SecretBytes(copying: input.span.bytes)
        var shape = LoginShape(form: .url)
        if let members = NamedValues(membersOf: value), let sources = LoginSources.logins(in: members).first {
            shape = LoginShape(form: .members)
            shape.sources = sources
        }
        guard let login = try? shape.read(value) else { return false }
        let user = shape.canChangeUser && login.engine != .valkey ? login.user.map(DatabaseLogin.otherUser) : nil
        guard let written = try? shape.write(user: user, password: SecretBytes(utf8: "new-password"), into: value)
        else { return true }
        let result = try? shape.read(written)
        precondition(result?.password?.unwipedString == "new-password", "a written login must read back")
        precondition(
            result?.server == login.server && result?.database == login.database && result?.tls == login.tls,
            "writing a login must not change where it connects")
        return true
    }
}
