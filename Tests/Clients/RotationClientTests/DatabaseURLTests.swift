import Crypto
import Testing

@testable import RotationClient

struct DatabaseURLTests {
    private func read(_ url: String) throws(LoginRefusal) -> String {
        let login = try LoginShape(form: .url).read(SecretBytes(utf8: url))
        let parts = [
            login.engine?.rawValue, login.user, login.password?.unwipedString, login.server?.description,
            login.database,
            login.tls?.rawValue,
        ]
        return parts.map { $0 ?? "-" }.joined(separator: " ")
    }

    @Test(arguments: [
        ("postgres://app:pw@db/shop", "postgres app pw db:5432 shop -"),
        ("\u{FEFF} postgresql+psycopg2://a%40b:p:%2F%25@[::1]:6/sh%6Fp?x=1\r\n", "postgres a@b p:/% [::1]:6 shop -"),
        ("POSTGIS://app:pw@db:/?sslmode=prefer&sslrootcert=/etc/shadow", "postgres app pw db:5432 - -"),
        ("pgsql://db?user=app&%70assword=pw&dbname=shop&sslmode=disable", "postgres app pw db:5432 shop off"),
        ("postgres://app:pw@db?sslmode=require", "postgres app pw db:5432 - verify"),
        ("postgres://app:pw@db?ssl=true&sslmode=disable", "postgres app pw db:5432 - verify"),
        ("mysql2://app:pw@db/shop?ssl-mode=VERIFY_CA", "mysql app pw db:3306 shop verify-ca"),
        ("trilogy://app:pw@db/shop?useSSL=false", "mysql app pw db:3306 shop -"),
        ("jdbc:postgresql://db/shop?user=a@b&password=p%26w", "postgres a@b p&w db:5432 shop -"),
        ("jdbc:mariadb://db/shop?user=app&password=p%26+#w", "mariadb app p%26+#w db:3306 shop -"),
        ("ecto://app:pw@db/shop", "postgres app pw db:5432 shop -"),
        ("ecto://app:pw@db:3306/shop", "mysql app pw db:3306 shop -"),
        ("psql://app:pw@db/shop", "postgres app pw db:5432 shop -"),
        ("db+postgresql+psycopg://app:pw@db/shop", "postgres app pw db:5432 shop -"),
        ("sqla+mysql://app:pw@db/shop", "mysql app pw db:3306 shop -"),
        ("r2dbc:pool:postgresql://app:pw@db/shop", "postgres app pw db:5432 shop -"),
        ("r2dbcs:mariadb://app:p%26w@db/shop", "mariadb app p&w db:3306 shop verify"),
        ("redis://:pw@cache/3", "valkey default pw cache:6379 - off"),
        ("valkeys://app:pw@cache:7", "valkey app pw cache:7 - verify"),
    ])
    func `an accepted URL gives only its login, server and TLS mode`(url: String, expected: String) throws {
        #expect(try read(url) == expected)
    }

    @Test(arguments: [
        ("postgres://zq:zq@zq@zq/zq", "second '@'"), ("postgres://zq:zq/zq@zq", "before its '@'"),
        ("postgres://zq:1?zq@zq", "before its '@'"), ("postgres://zq:zq#zq@zq", "before its '@'"),
        ("jdbc:mysql://zq:1?zq@zq", "before its '@'"), ("postgres://zq:zq@zq/zq#zq", "'#'"),
        ("postgres://zq:zq@zq?password=zq", "password twice"), ("postgres://zq:zq@zq?user=zq", "user twice"),
        ("postgres://zq:zq@zq?host=zq", "host twice"), ("postgres://zq:zq@zq?hostaddr=zq", "host twice"),
        ("postgres://zq:zq@zq?port=1", "port twice"), ("postgres://zq:zq@zq/zq?dbname=zq", "database twice"),
        ("postgres://zq:zq@zq,zq/zq", "several hosts"), ("postgres://zq:zq@/zq?host=/zq", "a socket"),
        ("postgres://zq:zq@%2Fzq/zq", "a socket"), ("mysql://zq:zq@zq/zq?socket=/zq", "a socket"),
        ("postgres://zq:zq@zq?service=zq", "'service'"), ("redis+sentinel://:zq@zq", "Sentinel"),
        ("jdbc:mysql:loadbalance://zq?user=zq&password=zq", "several servers"), ("redis://zq@zq", "no ':'"),
        ("mongodb+srv://zq:zq@zq", "another server"), ("zq://zq", "another server"),
        ("host=zq user=zq password=zq", "key=value"), ("zq:zq@tcp(zq:3306)/zq", "Go's"),
        ("Server=zq;Password=zq", ".NET"), ("\"postgres://zq:zq@zq\"", "quotes"),
        ("postgres://zq:zq%zq@zq", "no escape"), ("postgres://zq:zq%00@zq", "UTF-8"),
        ("postgres://zq:zq zq@zq", "space"),
        ("postgres://zq:zq@zq:99999", "port"), ("postgres://zq:zq", "port"), ("postgres://zq@zq", "no password"),
        ("postgres://:zq@zq", "no user"), ("postgres://zq:zq@zq/zq;sslpassword=zq", "list of options"),
        ("postgres://zq?user=zq&password=z+q", "'+'"),
    ])
    func `a refusal names the form and quotes nothing`(url: String, cause: String) throws {
        let refusal = try #require(throws: LoginRefusal.self) { try read(url) }
        #expect(refusal.message.contains(cause) && !refusal.message.contains("zq"))
    }
}
