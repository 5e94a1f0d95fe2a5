import Crypto
import Testing

@testable import Everyday

struct LoginAdviceTests {
    private func advice(_ name: String, _ value: String) -> String {
        LoginAdvice(name: "prod/shop/" + name, value: SecretBytes(utf8: value)).text(loginName: "prod/shop/db")
    }

    @Test(arguments: ["postgres", "postgresql+psycopg2", "jdbc:postgresql", "mysql2", "mariadb", "rediss"])
    func `a database URL gets its env line, and only its scheme is shown`(scheme: String) {
        let text = advice("MAIN", scheme + "://zq1:zq2@zq3/zq4@zq5:7777/zq6?zq7")
        #expect(text.contains("MAIN: \"\(scheme)://") && text.contains("{{secret:prod/shop/db#password|url}}"))
        #expect(!text.contains("zq") && !text.contains("7777") && !text.contains("generated"))
    }

    @Test(arguments: ["DB_PASSWORD", "PGPASSWORD", "MYSQL_PWD", "redis-pass", "dbPassword", "postgres"])
    func `a bare password gets its env line`(name: String) {
        let text = advice(name, "zq1")
        #expect(
            text.contains(": \"{{secret:prod/shop/db#password}}\"") && !text.contains("zq")
                && !text.contains("generated"))
    }

    @Test(arguments: [
        "mongodb+srv://a:zq@b/c", "zq://zq", "Server=a;Password=zq", "host=a password=zq", "Uid=a;Pwd=zq",
        #"{"username": "a", "password": "zq"}"#, "app:zq@tcp(db:3306)/shop",
    ])
    func `no connection string is offered a generated value`(value: String) {
        let text = advice("MAIN", value)
        #expect(text.contains("'engine'") && !text.contains("zq") && !text.contains("generated"))
    }

    @Test func `a URL among other members does not get their secret deleted`() {
        let text = advice("all", #"{"PORT": "1", "MAIN_URL": "postgres://a:zq@b"}"#)
        #expect(
            text.contains("MAIN_URL: \"postgres://") && text.contains("secret edit") && !text.contains("secret delete"))
    }

    @Test(arguments: ["", "zq"]) func `another value may be generated`(value: String) {
        #expect(advice("SESSION_KEY", value).contains("--kind generated --secret prod/shop/SESSION_KEY"))
    }
}
