import RotationClient
import Testing

@testable import Crypto
@testable import Keyring
@testable import Operator
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// The secrets that a rotation needs: their deletion is refused, or else reported.
struct NeededSecretTests: LoginScenario {
    enum Need: CaseIterable {
        case administrator, administratorByARN, masterARN, valkeyAdministrator, sibling, personalAdministrator,
            signingKey
    }

    let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture()
        try setUp(everyDays: 30)
        _ = try fixture.create("needed", token: "first")
    }

    private func arrange(_ need: Need) throws {
        let alternating = "conclave.postgresql-alternating-users"
        let url = ["LOGIN_SHAPE": "url", "ADMIN_SECRET": "needed"]
        switch need {
        case .administrator: try register("f", handler: alternating, variables: url)
        case .administratorByARN:
            let arn = "\(SecretReference.of("needed").arn)".replacing("eu-north-1", with: "eu-west-1")
            try register("f", handler: alternating, variables: ["LOGIN_SHAPE": "url", "ADMIN_SECRET": arn])
        case .masterARN:
            try register("f", handler: alternating)
            try writeMasterARN()
        case .valkeyAdministrator: try register("f", handler: "conclave.valkey", variables: url)
        case .sibling:
            let variables = ["LOGIN_SHAPE": "password", "LOGIN_SOURCES": "host=needed"]
            try register("f", handler: "conclave.mysql-single-user", variables: variables)
        case .personalAdministrator:
            try register("f", handler: "conclave.mysql-personal-user", variables: ["ADMIN_SECRET": "needed"])
        case .signingKey: try register("f", handler: "conclave.url", variables: ["SIGNING_SECRET": "needed"])
        }
    }

    /// Unlike the fixture's other values, this one can be decrypted.
    private func writeMasterARN() throws {
        let version = fixture.store.secrets.valueCipher.newVersion(
            VersionID("second"), (.string, SecretBytes(utf8: #"{"masterarn": "needed"}"#)),
            of: SecretReference.of("s").arn, at: fixture.now)
        let put = PutSecretValue(secret: .of("s"), version: version, stages: nil)
        try fixture.apply(.putSecretValue(put), at: fixture.now)
    }

    private func refusal(toDelete name: String = "needed") throws -> DeletionRefusal? {
        try NeededSecretGuard(needs: RotationFindings(store: fixture.store).neededSecrets)
            .refusal(toDelete: try #require(try fixture.record(name)), in: fixture.store)
    }

    @Test(arguments: Need.allCases) func `a needed secret is kept while the rotation is on`(need: Need) throws {
        #expect(try refusal() == nil)
        try arrange(need)
        let found = try #require(try refusal())
        #expect(
            found.message(found.secrets).contains("rotation of s.") && !found.message(found.secrets).contains("force"))
        #expect(found.message([]).contains("rotation of 1 secret that you may not see"))
        #expect(try refusal(toDelete: "s") == nil)
        try delete()
        #expect(try refusal() == nil)
        try apply(.restoreSecret)
        #expect(try refusal() != nil)
        try apply(.cancel)
        #expect(try refusal() == nil)
    }

    @Test(arguments: Need.allCases) func `a needed secret that is gone is reported at once`(need: Need) throws {
        try arrange(need)
        #expect(try codes().isEmpty)
        try delete("needed")
        #expect(try codes() == ["rotation-secret-missing"] && findings()[0].advice == "conclave secret restore needed")
        try fixture.apply(.restoreSecret(.of("needed")))
        #expect(try codes().isEmpty)
        try fixture.apply(.deleteSecret(.of("needed"), .immediately))
        #expect(try codes() == ["rotation-secret-missing"] && findings()[0].text.contains("does not exist"))
    }

    @Test func `one user ignores masterarn, and no secret needs itself`() throws {
        try writeMasterARN()
        #expect(try refusal() == nil)
        try register("f", handler: "conclave.valkey", variables: ["LOGIN_SHAPE": "url", "ADMIN_SECRET": "s"])
        #expect(try refusal(toDelete: "s") == nil)
    }
}
