import Crypto
import Rotation
import RotationClient
import SeededRandom
import Testing
import ValueScanning

@testable import Exposure

struct PasswordCopiesTests {
    enum Verdict { case certain, listed, none }

    private static let owner = "prod/shop/URL"
    private static let long = "Kq7vTz0-Wm4xR9bLp2"
    /// Each password, as it is and with the escapes of a URL.
    private static let passwords = [
        (long, long), ("hunter2", "hunter2"), ("pw", "pw"), ("p@ss/w:rd", "p%40ss%2Fw%3Ard"),
    ]
    private static let places = [
        "prod/shop/X", "prod/shop/worker/X", "prod/reports/X", "X", "ssm:/prod/shop/X", "ssm:/other/X",
    ]

    /// Values that have the user or the server beside the password, `<>`. `<%>` is its form in a URL.
    private static let shapes = [
        "postgres://app:<%>@db/shop", "postgresql+psycopg://app:<%>@pooler:6543/other\n", "postgres://app_clone:<%>@db",
        "postgres://app.tenant1:<%>@pooler:6543/shop", "jdbc:postgresql://db/shop?user=app&password=<%>",
        "r2dbc:postgresql://app:<%>@pooler", "ecto://app:<%>@pooler/shop", "'postgres://app:<%>@db/shop'",
        "host=pooler user=app password=<>", "Server=db;User Id=app;Password=<>;", "app:<>@tcp(pooler:3306)/shop",
        "other:5432:*:x:y\n*:5432:*:app:<>\n", "DB_USER=app\nDB_PASSWORD=\"<>\"\n",
        "db:\n  user: app\n  password: <>\n",
        "<login><user>app</user><password><></password></login>", #"{"username": "app", "password": "<>"}"#,
        #"{"a": {"b": [{"url": "postgres://app:<%>@db"}]}}"#, #"{"db": {"user": "app", "password": "<>"}}"#,
        #"{"env": "{\"FLYWAY_USER\": \"app\", \"FLYWAY_PASSWORD\": \"<>\"}"}"#,
        #"{"PGHOST": "db", "PGPASSWORD": "<>"}"#,
    ]

    private func copies(
        of password: String, user: String = "app", age: PasswordCopy.Age = .current, in text: String,
        named name: String,
        siblings: [String: String] = [:], notCopies: [String] = []
    ) throws -> [PasswordCopy] {
        var shape = LoginShape(form: .url)
        shape.notCopies = notCopies
        let login = try shape.read(SecretBytes(utf8: "postgres://\(user):current@db/shop"))
        let value = CurrentValue(name: name, arn: name, value: SecretBytes(utf8: text))
        let search = PasswordCopies(
            password: SecretBytes(utf8: password), age: age, login: login, shape: shape, owner: Self.owner)
        let found = search.copies(in: value, fields: value.fields) {
            NamedValues(siblings.merging([name: text]) { $1 }.map { ($0, SecretBytes(utf8: $1)) })
        }
        #expect(
            found.isEmpty || value.filter.mayContain(anyOf: .init([SecretBytes(utf8: "unrelated"), search.password])))
        return found
    }

    private func verdict(_ copies: [PasswordCopy]) -> Verdict {
        copies.isEmpty ? .none : copies.contains(where: \.isCertain) ? .certain : .listed
    }

    @Test(arguments: shapes)
    func `every shape is a certain copy in every place`(shape: String) throws {
        for (password, escaped) in Self.passwords {
            let text = shape.replacing("<%>", with: escaped).replacing("<>", with: password)
            for place in Self.places {
                #expect(verdict(try copies(of: password, in: text, named: place)) == .certain, "\(text) in \(place)")
                #expect(try copies(of: password + "x", in: text, named: place).isEmpty)
                #expect(try copies(of: password, in: text, named: place, notCopies: [place]).isEmpty)
            }
        }
    }

    @Test(arguments: [
        ("prod/shop/ANYTHING", "<>", Verdict.certain, Verdict.listed),
        ("prod/shop/worker/TOKEN", "<>\n", .certain, .listed),
        ("ssm:/prod/shop/x", "<>", .certain, .listed),
        ("prod/shop/env", #"{"DB_PASSWORD_READ": "<>"}"#, .certain, .certain),
        ("prod/shop/POSTGRES_PASSWORD", "<>", .certain, .certain),
        ("prod/shop/MAIL_PASSWORD", "<>", .certain, .listed),
        ("prod/shop/REDIS_PASSWORD", "<>", .listed, .listed),
        ("prod/shop/CACHE", "redis://:<>@cache", .listed, .listed),
        ("prod/shop/OTHER", "postgres://app:<>2@db/shop", .listed, .none),
        ("prod/reports/DB_PASSWORD", "<>", .listed, .listed),
        ("prod/reports/URL", "postgres://other:<>@db/shop", .certain, .certain),
        ("prod/reports/URL", "postgres://other:<>@elsewhere/shop", .listed, .listed),
        ("prod/reports/URL", "mysql://app:<>@elsewhere/shop", .listed, .listed),
        ("prod/reports/NOTE", "ask about <> tomorrow", .listed, .none),
    ])
    func `without the user, the place and the length decide`(
        name: String, text: String, ifLong: Verdict, ifShort: Verdict
    ) throws {
        for (password, expected) in [(Self.long, ifLong), ("hunter2", ifShort)] {
            #expect(
                verdict(try copies(of: password, in: text.replacing("<>", with: password), named: name)) == expected)
        }
    }

    @Test(arguments: [
        ("dev/DB_USER", "app", Verdict.certain), ("dev/DB_HOST", "db", .certain), ("dev/DB_HOST", "localhost", .listed),
    ])
    func `a bare password has the user and the server of its siblings`(name: String, value: String, expected: Verdict)
        throws
    {
        #expect(verdict(try copies(of: "pw", in: "pw", named: "dev/DB_PASSWORD", siblings: [name: value])) == expected)
    }

    @Test(arguments: [
        "postgres", "postgres://postgres:other@db/postgres", "host=db user=postgres password=other dbname=postgres",
        "db:5432:postgres:postgres:other", #"{"engine": "postgres", "username": "postgres", "password": "other"}"#,
    ])
    func `the word postgres is no password`(text: String) throws {
        #expect(try copies(of: "postgres", user: "postgres", in: text, named: "prod/shop/DB_USER").isEmpty)
    }

    @Test func `an ended password is reported only where it was this login`() throws {
        for (name, text, expected) in [
            ("dev/URL", "postgres://app:pw@db", Verdict.certain), ("prod/shop/B", "postgres://app:pw@pooler", .certain),
            ("dev/URL", "postgres://app:pw@localhost", .none), ("prod/shop/B", "postgres://other:pw@db", .none),
        ] {
            #expect(verdict(try copies(of: "pw", age: .ended, in: text, named: name)) == expected, "\(text)")
        }
    }

    @Test func `one member can be ruled out`() throws {
        let text = #"{"a": "\#(Self.long)", "b": "\#(Self.long)"}"#
        let found = try copies(of: Self.long, in: text, named: "prod/shop/env", notCopies: ["prod/shop/env#a"])
        #expect(found.map(\.description) == ["prod/shop/env#b"])
    }

    @Test func `the filter rules out nearly every other password`() {
        var random = SplitMix(seed: 1)
        func word(_ count: Int) -> SecretBytes {
            SecretBytes(
                utf8: String(
                    decoding: (0..<count).map { _ in UInt8.random(in: 97...122, using: &random) }, as: UTF8.self))
        }
        for length in [30, 250, 4_000, 65_536] {
            let filter = ValueFilter([word(length)])
            #expect((0..<2_000).count { _ in filter.mayContain(anyOf: .init([word(16)])) } <= 20)
        }
    }
}
