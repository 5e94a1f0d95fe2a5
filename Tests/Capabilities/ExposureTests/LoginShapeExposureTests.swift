import Crypto
import Rotation
import RotationClient
import State
import Testing

@testable import Exposure

/// Offboarding judges a login alike in every shape.
struct LoginShapeExposureTests {
    /// In each text, `$E` stands for the engine, `$U` for the user and `$K` for the password.
    private static let shapes = [
        #"{"engine": "$E", "host": "db.internal", "dbname": "storefront", "username": "$U", "password": "$K"}"#,
        #"{"engine": "$E", "host": "db", "username": "$U", "password": "$K", "uri": "$E://$U:$K@db/0?sslmode=require"}"#,
        "$E://$U:$K@db.internal:1234/storefront",
        "$E://$U:$K@db.internal/d8a4c1f7b2e9?sslmode=verify-full&serverVersion=10.11.2-MariaDB&schema=public\n",
        #"{"DATABASE_URL": "$E://$U:$K@pooler/storefront?pgbouncer=true", "DIRECT_URL": "$E://$U:$K@db/storefront"}"#,
        #"{"DB_CONNECTION": "$E", "DB_HOST": "db", "DB_NAME": "storefront", "DB_USER": "$U", "DB_PASSWORD": "$K"}"#,
    ]
    private static let engines = ["postgres", "mysql", "mariadb", "redis", "valkey"]
    private static let (second, third) = ("u3Fj9-Pa6Ge1R.oV5x", "B8iS4_nD7q8Zr4LmX0")

    /// Judges the first value. The last is AWSCURRENT, and the one before it AWSPREVIOUS.
    private func state(of values: [String], name: String = "name", _ logins: LoginHistory = LoginHistory())
        -> ExposedValue.State?
    {
        let versions = values.enumerated().map { index, value in
            ValueHistory.Version(
                id: "\(index)", createdAt: Timestamp(millisecondsSince1970: Int64(index) + 1),
                labels: index == values.count - 2 ? ["AWSPREVIOUS"] : [], isCurrent: index == values.count - 1,
                value: SecretBytes(utf8: value))
        }
        let accessed = AccessedVersions(versionIDs: ["0"], lastAccessedAt: Timestamp(millisecondsSince1970: 0))
        return ExposedValue(
            accessed, of: ValueHistory(arn: "arn", account: .nobody, name: name, versions: versions, logins: logins))?
            .state
    }

    private func rotated(isValkey: Bool, shape: LoginShape? = nil) -> LoginHistory {
        var logins = LoginHistory()
        (logins.isValkey, logins.shape) = (isValkey, shape)
        return logins
    }

    @Test(arguments: shapes, engines)
    func loginIsListedExactlyWhileItsPasswordWorks(shape: String, engine: String) {
        func value(_ user: String, _ password: String) -> String {
            shape.replacing("$E", with: engine).replacing("$U", with: user).replacing("$K", with: password)
        }
        let isValkey = ["redis", "valkey"].contains(engine)
        let logins = rotated(isValkey: isValkey)
        for password in ["hunter2", "pw", "storefront", engine] {
            let first = value("shopkeeper", password)
            let once = [first, value(isValkey ? "shopkeeper" : "shopkeeper_clone", Self.second)]
            #expect(state(of: once) == .previousLogin, "\(password)")
            #expect(state(of: once + [once[1] + "\n"], logins) == .previousLogin, "\(password), edited")
            #expect(state(of: once + [value("shopkeeper", Self.third)], logins) == nil, "\(password)")
            if !isValkey {
                #expect(state(of: [first, value("shopkeeper", Self.second)], logins) == nil, "\(password)")
            }
        }
    }

    @Test func barePasswordHasAPreviousLoginOnlyOnValkey() {
        let values = ["hunter2\n", Self.second, Self.third]
        let once = Array(values.prefix(2))
        let shape = LoginShape(form: .password)
        #expect(state(of: once, rotated(isValkey: true, shape: shape)) == .previousLogin)
        #expect(state(of: once + [Self.second], rotated(isValkey: true, shape: shape)) == .previousLogin)
        #expect(state(of: values, rotated(isValkey: true, shape: shape)) == nil)
        #expect(state(of: once, rotated(isValkey: false, shape: shape)) == nil)
        var lost = LoginHistory()
        lost.hasLostFunction = true
        #expect(state(of: once, name: "prod/REDIS_PASSWORD", lost) == .previousLogin)
        #expect(state(of: once, name: "prod/API_KEY", lost) == nil)
    }

    @Test func functionSaysWhatTheMembersDoNot() throws {
        let shape = try LoginShape(variables: ["LOGIN_SHAPE": "members", "LOGIN_SOURCES": "password=CACHE_AUTH"])
        let once = ["hunter2", Self.second].map { #"{"CACHE_AUTH": "\#($0)"}"# }
        #expect(state(of: once) == nil)
        #expect(state(of: once, rotated(isValkey: true, shape: shape)) == .previousLogin)
    }

    @Test(arguments: [
        #"{"DATABASE_URL": "postgres://$L@db/shop", "API_KEY": "constant"}"#,
        #"{"DATABASE_URL": "postgres://$L@db/shop", "REDIS_URL": "redis://:pw@cache"}"#,
        #"{"DATABASE_URL": "postgres://$L@db/shop", "REPORTS_URL": "postgres://app:constant@reports/shop"}"#,
        "postgres://$L@db/shop?sslpassword=constant", "postgres://$L@db/shop?license=q8Zr4LmX0vTb7NcW2yHd",
    ])
    func otherSecretsBesideALoginStayListed(text: String) {
        let values = ["app:hunter2", "app_clone:\(Self.second)", "app:\(Self.third)"].map {
            text.replacing("$L", with: $0)
        }
        #expect(state(of: Array(values.prefix(2))) == .previousLogin)
        #expect(state(of: values) == .partlyChanged)
    }

    @Test func abandonedRotationDoesNotHideThePreviousLogin() {
        let values = ["app:hunter2", "app_clone:\(Self.second)", "app:\(Self.third)"].map { "postgres://\($0)@db/shop" }
        var logins = LoginHistory()
        logins.abandonedTokens = ["2"]
        #expect(state(of: values + [values[1], values[1]], logins) == .previousLogin)
    }

    @Test func undoneWriteDoesNotHideThePreviousLogin() {
        let versions = ["hunter2", Self.second, "mistyped"].enumerated().map { index, password in
            ValueHistory.Version(
                id: "\(index)", createdAt: Timestamp(millisecondsSince1970: Int64(index) + 1),
                labels: index == 2 ? ["AWSPREVIOUS"] : [], isCurrent: index == 1,
                value: SecretBytes(utf8: "redis://:\(password)@cache"))
        }
        let history = ValueHistory(
            arn: "arn", account: .nobody, name: "name", versions: versions, logins: rotated(isValkey: true))
        let accessed = AccessedVersions(versionIDs: ["0"], lastAccessedAt: Timestamp(millisecondsSince1970: 0))
        #expect(ExposedValue(accessed, of: history)?.state == .previousLogin)
    }

    @Test func passwordIsFollowedIntoAnotherShape() {
        let urls = ["app:hunter2", "app_clone:\(Self.second)"].map { "postgres://\($0)@db/shop" }
        #expect(state(of: ["hunter2"] + urls) == .previousLogin)
        #expect(state(of: [urls[0], #"{"DATABASE_URL": "\#(urls[1])"}"#]) == .previousLogin)
    }
}
