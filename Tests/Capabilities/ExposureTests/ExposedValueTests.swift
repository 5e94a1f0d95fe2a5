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
