import Crypto
import State
import Testing

@testable import Exposure

struct ExposedValueTests {
    /// Judges a secret with one version for each value. The last is AWSCURRENT, and the one before it AWSPREVIOUS.
    ///
    /// - Parameter seen: Indexes of the values. One that is out of range stands for a version that is gone.
    private func state(
        of values: [String?], seen: [Int] = [0], labels: [Int: String] = [:], comparesValues: Bool = true
    ) -> ExposedValue.State? {
        let versions = values.enumerated().map { index, value in
            let label = labels[index] ?? (index == values.count - 2 ? "AWSPREVIOUS" : nil)
            return ValueHistory.Version(
                id: "\(index)", createdAt: Timestamp(millisecondsSince1970: Int64(index) + 1),
                labels: [label].compactMap { $0 }, isCurrent: index == values.count - 1,
                value: value.map { SecretBytes(utf8: $0) })
        }
        let accessed = AccessedVersions(
            versionIDs: Set(seen.map(String.init)), lastAccessedAt: Timestamp(millisecondsSince1970: 0))
        let history = ValueHistory(arn: "arn", account: .nobody, name: "name", versions: versions)
        return ExposedValue(accessed, of: history, comparesValues: comparesValues)?.state
    }

    private func login(_ user: String, _ password: String, engine: String = "postgres", host: String = "db") -> String {
        #"{"engine": "\#(engine)", "host": "\#(host)", "port": 5432, "#
            + #""username": "\#(user)", "password": "\#(password)"}"#
    }

    @Test func valueIsExposedUntilItChangesAndWhenItReturns() {
        #expect(state(of: ["first"]) == .current)
        #expect(state(of: ["ab"]) == .current)
        #expect(state(of: ["first", "second"]) == nil)
        #expect(state(of: ["first", "second", "first\n"]) == .current)
    }

    @Test func versionWithALabelOfItsOwnStillWorks() {
        #expect(state(of: ["first", "second", "third"], labels: [0: "blue"]) == .labelled)
        #expect(state(of: ["first", "second", "third"], seen: [1], labels: [1: "AWSPENDING"]) == .labelled)
    }

    @Test(arguments: [
        (#"{"token": "first", "key": "constant"}"#, #"{"token": "second", "key": "constant"}"#, "partly-changed"),
        (#"{"token": "first", "debug": 1}"#, #"{"token": "second", "debug": 1}"#, nil),
        (#"{"a": "first"}"#, #"{"renamed": {"a": "first"}}"#, "current"),
        (
            #"{"servers": [{"host": "db-1", "password": "first"}]}"#,
            #"{"servers": [{"host": "db-2", "password": "first"}]}"#, "current"
        ),
        (
            #"{"servers": [{"host": "db-1", "password": "first"}]}"#,
            #"{"servers": [{"host": "db-1", "password": "second"}]}"#, nil
        ),
        (#"{"ssl": "{\"key\": \"first\"}", "port": 1}"#, #"{"ssl": "{\"key\": \"first\"}", "port": 2}"#, "current"),
        ("TOKEN=first\nKEY=constant", "TOKEN=second\nKEY=constant", "partly-changed"),
        ("-----BEGIN KEY-----\nfirst\n-----END KEY-----", "-----BEGIN KEY-----\nsecond\n-----END KEY-----", nil),
        ("postgres://app:first@db-1/shop", "postgres://app:first@db-2/shop", "current"),
        ("postgres://app:first@db-1/shop", "postgres://app:second@db-1/shop", nil),
        ("Host=db-1;Password=first", "Host=db-2;Password=first", "current"),
    ])
    func comparesConfidentialParts(known: String, current: String, expected: String?) {
        #expect(state(of: [known, current])?.rawValue == expected)
    }

    /// In each text, `$K` stands for the credential.
    @Test(arguments: [
        ("app:$K@tcp(db1:3306)/shop", "app:$K@tcp(db2:3306)/shop"),
        ("Server=a;Pwd=$K", "Server=b;Pwd=$K"),
        ("AccountKey=$K;Timeout=5", "AccountKey=$K;Timeout=30"),
        ("https://$K@one.example.org/1", "https://$K@two.example.org/1"),
        ("jdbc:mysql://db1/shop?user=shop&password=$K", "jdbc:mysql://db2/shop?user=shop&password=$K"),
        ("$K", "Bearer $K"), ("$K", "$K,another"),
        ("API_KEY=$K", #"API_KEY="$K""#), ("API_KEY=$K", #"{"API_KEY": "$K"}"#),
        ("user:$K", "admin:$K"), ("PASSWORD_USER=$K\nPORT=1", "PASSWORD_USER=$K\nPORT=2"),
        (#"{"database": "$K", "port": 1}"#, #"{"database": "$K", "port": 2}"#),
        (#"{"host": "redis://:$K@one/0"}"#, #"{"host": "redis://:$K@two/0"}"#),
        ("[default]\nregion = eu-west-1\nsecret = $K", "[default]\nregion = eu-west-2\nsecret = $K"),
    ])
    func editedSurroundingsKeepAValueListedAndANewCredentialDoesNot(known: String, edited: String) {
        for key in ["hunter2", "P@ssw0rd", "correct-horse-battery", "q8Zr4LmX0vTb7NcW2yHd5Ks="] {
            let first = known.replacing("$K", with: key)
            #expect(state(of: [first, edited.replacing("$K", with: key)]) != nil, "\(key)")
            #expect(state(of: [first, known.replacing("$K", with: "u3Fj9Pa6Ge1R")]) == nil, "\(key)")
        }
    }

    @Test(arguments: [
        "https://$K:x-oauth-basic@$H/repo", "https://$H/hooks/$K", "https://$H/hooks/$K?wait=1", "# was $K\nhost=$H",
        #"{"$K": true, "host": "$H"}"#, #"{"username": "$K", "password": "$H"}"#, "user=$K host=$H",
        "connect $H with $K",
    ])
    func tokenIsConfidentialInAnyPosition(text: String) {
        let values = ["a", "b"].map { text.replacing("$H", with: $0).replacing("$K", with: "q8Zr4LmX0vTb7NcW2yHd") }
        #expect(state(of: values) != nil)
    }

    @Test(arguments: [
        "shop_live_$K", "eyJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJleGFtcGxlIn0.$K",
        "-----BEGIN KEY-----\nMC4CAQAwBQYDK2VwBCIEI$K\n-----END KEY-----",
    ])
    func prefixThatAllKeysShareIsHarmless(text: String) {
        let keys = ["q8Zr4LmX0vTb7NcW2yHd5Ks1", "u3Fj9Pa6Ge1RoV5xB8iS4nD7"].map { text.replacing("$K", with: $0) }
        #expect(state(of: keys) == nil)
        #expect(state(of: [keys[0], "KEY=" + keys[0].replacing("\n", with: #"\n"#)]) == .current)
    }

    @Test(arguments: [
        ("https://a.example/qzkvhwpx?timeout=5\nKEY=first", "https://a.example/qzkvhwpx?timeout=9\nKEY=second"),
        ("https://qzkvhwpx.example:1", "https://qzkvhwpx.example:2"),
        ("Password=s3cr3t;Pooling=no", "Password=s3cr3t;Retries=3"), ("app:s3cr3t@db1", "app:s3cr3t@pg2"),
        (#"{"database": "Summer2024", "api_key": "first"}"#, #"{"database": "Summer2024", "api_key": "second"}"#),
        ("DATABASE=Summer2024\nKEY=first", "DATABASE=Summer2024\nKEY=second"),
    ])
    func doubtfulTextKeepsAValueListed(known: String, current: String) {
        #expect(state(of: [known, current]) == .partlyChanged)
    }

    @Test(arguments: [
        #"{"otpauth_uri": "otpauth://totp/app?secret=JBSWY3DPEHPK3PXP", "api_key": "$K"}"#,
        #"{"mongo_auth_uri": "mongodb://app:Xk29fLq0Zr7TbW4m@db1/shop", "api_key": "$K"}"#,
        "AUTH_URI=https://Xk29fLq0Zr7TbW4m@example.org/login\nAPI_KEY=$K",
    ])
    func credentialUnderAPublicNameKeepsAValueListed(text: String) {
        #expect(state(of: ["first", "second"].map { text.replacing("$K", with: $0) }) == .partlyChanged)
    }

    @Test(arguments: [
        #"{"client_id": "0oa1b2c3d4E5f6G7", "client_secret": "$K", "env": "production"}"#,
        #"{"type": "service_account", "private_key": "$K", "token_uri": "https://example.org/token"}"#,
        "AZURE_TENANT_ID=3f2a9c1e-7b4d-4e8a\nAZURE_CLIENT_SECRET=$K",
    ])
    func publicIdentifiersAreHarmless(text: String) {
        #expect(state(of: ["first", "second"].map { text.replacing("$K", with: $0) }) == nil)
    }

    @Test func passwordWithANewSuffixIsPartlyChanged() {
        #expect(state(of: [login("app", "Sunflower2025"), login("app", "Sunflower2026")]) == .partlyChanged)
    }

    @Test(arguments: ["postgres", "password1"])
    func weakPasswordDoesNotSurviveInHarmlessText(password: String) {
        #expect(state(of: [login("app", password), login("app", "second")]) == nil)
    }

    @Test(arguments: ["right", "wrong"])
    func stateWithoutComparisonDoesNotDependOnTheValues(guess: String) {
        #expect(state(of: [guess, "right"], labels: [0: "guess"], comparesValues: false) == .labelled)
        #expect(state(of: [guess, "right"], comparesValues: false) == .notCompared)
        #expect(state(of: [guess, "other", "right"], comparesValues: false) == .notCompared)
        #expect(state(of: ["right", guess], seen: [1], comparesValues: false) == .current)
    }

    @Test func singleUserNeedsOneNewPassword() {
        #expect(state(of: [login("app", "first"), login("app", "second")]) == nil)
        #expect(state(of: [login("app", "first"), login("app", "first", host: "moved")]) == .current)
    }

    @Test func alternatingUsersNeedTwoRotations() {
        let once = [login("app", "first"), login("app_clone", "second")]
        #expect(state(of: once) == .previousLogin)
        #expect(state(of: once + [login("app_clone", "second", host: "moved")]) == .previousLogin)
        #expect(state(of: once + [login("app", "third")]) == nil)
        #expect(state(of: once + [login("app", "third")], seen: [0, 1]) == .previousLogin)
    }

    @Test func valkeyNeedsTwoRotations() {
        let logins = ["first", "second", "third"].map { login("app", $0, engine: "valkey") }
        #expect(state(of: Array(logins.prefix(2))) == .previousLogin)
        #expect(state(of: logins) == nil)
    }

    @Test func nearestVersionSubstitutesForOneThatIsGone() {
        #expect(state(of: ["recreated"], seen: [7]) == .unknown)
        #expect(state(of: ["recreated", "changed"], seen: [7]) == nil)
        #expect(state(of: [nil, "under a new key"]) == .unknown)
    }
}
