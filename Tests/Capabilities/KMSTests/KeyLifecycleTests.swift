import Foundation
import Keyring
import LMDB
import Logging
import MemoryLog
import Testing

@testable import API
@testable import APISupport
@testable import Crypto

@testable import KMS

@testable import Secrets
@testable import SecretsManagerSupport

@testable import State

@Suite("The lifecycle of a KMS key", .timeLimit(.minutes(5)))
struct KeyLifecycleTests {
    private let service: TestService
    private let arn: String
    private let key: KeyRecord

    init() async throws {
        service = try TestService()
        arn = try await service.makeKey("alias/k")
        let found = try service.store.kms.key(KeyName(arn, for: .nobody, in: service.store.scope))
        key = try #require(found).record
        try await service.create("s", "value", ["KmsKeyId": "alias/k"])
    }

    private func callKMS(_ operation: String, _ more: [String: any Sendable] = [:]) async throws {
        let answer = try await service.kms(operation, more.merging(["KeyId": arn]) { $1 })
        #expect(answer.status == 200, "\(answer.body)")
    }

    /// Advances the clock and runs the sweeper.
    ///
    /// - Returns: The key's number of generations, or nil if the key was deleted.
    private func sweep(afterDays days: Int) async throws -> Int? {
        service.advance(days: days)
        try await KeySweeper(logger: Logger(label: "test")).sweep(with: service.services.stateHandle)
        return try service.store.kms.key(.key(key.id))?.record.generations.count
    }

    @Test func `an enabled key is rotated once a year`() async throws {
        #expect(try await sweep(afterDays: 400) == 1)
        try await callKMS("EnableKeyRotation")
        #expect(try await sweep(afterDays: 364) == 1)
        try await callKMS("EnableKeyRotation")
        #expect(try await sweep(afterDays: 1) == 2)
        try await callKMS("DisableKey")
        #expect(try await sweep(afterDays: 1_000) == 2)
        try await callKMS("EnableKey")
        #expect(try await sweep(afterDays: 0) == 3)
        #expect(try await sweep(afterDays: 364) == 3)
        #expect(try await service.ok("GetSecretValue", ["SecretId": "s"]).string("SecretString") == "value")
    }

    /// Release 0.10.0 stored a principal with a colon in its path that way.
    @Test func `a grant that holds its principal's ARN is listed for that principal`() async throws {
        let creation = try await service.query(
            "Action=CreateUser&Version=2010-05-08&UserName=ann&Path=%2Fa%3Ab%2F", service: "iam")
        let user = try #require(creation.element("Arn"))
        var grant = KeyGrant(
            key: key.id, issuer: key.id.account, createdAt: service.now, grantee: user,
            scope: KeyGrant.Scope(operations: ["Decrypt"], constraint: nil))
        grant.id = "older"
        grant.retiringPrincipal = user
        let stored = try service.store.kms.key(.key(key.id))
        let change = ChangeKeys(basis: try #require(stored).basis, changes: [.grant(grant)])
        _ = try await service.services.stateHandle.proposeAndWait(.changeKeys(change), in: key.id.account)
        for answer in [
            try await service.kms("ListGrants", ["KeyId": arn, "GranteePrincipal": user]),
            try await service.kms("ListRetirableGrants", ["RetiringPrincipal": user]),
        ] {
            #expect(answer.list("Grants").map { $0["GrantId"] as? String } == ["older"])
        }
    }

    @Test func `a deleted key leaves no rows, and no other key decrypts its secret`() async throws {
        try await callKMS("RotateKeyOnDemand")
        try await callKMS("CreateGrant", ["GranteePrincipal": TestService.account, "Operations": ["Decrypt"]])
        try await callKMS("ScheduleKeyDeletion")
        try await callKMS("CancelKeyDeletion")
        #expect(try await sweep(afterDays: 31) == 2)
        try await callKMS("ScheduleKeyDeletion", ["PendingWindowInDays": 7])
        #expect(try await sweep(afterDays: 6) == 2)
        #expect(try await sweep(afterDays: 1) == nil)
        let store = service.store
        for table in [store.tables.keys, store.tables.keyMaterial] {
            let isEmpty = try store.environment.read { txn in try table.raw.isEmpty(in: txn) }
            #expect(isEmpty)
        }
        try await service.makeKey("alias/k")
        #expect(try await service.call("GetSecretValue", ["SecretId": "s"]).refusal.type == "DecryptionFailure")
        let address = SecretAddress(key: SecretKey(account: key.id.account, name: try #require(SecretName("s"))))
        let stored = try store.secrets.value(at: address, VersionSelector()).get()
        for material in [nil, try store.kms.material(ofKeyNamed: "alias/k", for: key.id.account)] {
            #expect(throws: KeyringError.self) {
                try store.keyring.decrypt(stored.value, for: stored.version.context, under: material)
            }
        }
    }

    @Test(arguments: [KeySpec.p256, .hmac256])
    func `a signing key's material is sealed, out of reach of encryption, and deleted with it`(spec: KeySpec)
        async throws
    {
        let store = service.store
        #expect(
            try await service.kms("CreateKey", ["KeySpec": spec.name, "KeyUsage": spec.usage.rawValue]).status == 200)
        let keys = try store.kms.keys { $0.spec == spec }
        let signingKey = try #require(keys.first)
        let material = try #require(try store.kms.signingMaterial(of: signingKey.id)).withUnsafeBytes { Data($0) }
        let file = try Data(contentsOf: URL(fileURLWithPath: store.environment.path + "/data.mdb"))
        #expect(
            [Data(signingKey.id.signingReference.utf8), material].map { file.range(of: $0) != nil } == [true, false])

        #expect(KeyGeneration(reference: signingKey.id.signingReference) == nil)
        #expect(try store.kms.material(signingKey.newestGeneration) == nil)
        #expect(throws: KeyFailure.self) { try store.kms.material(of: signingKey.id) }
        #expect(try store.kms.signingMaterial(of: key.id) == nil)

        #expect(try await service.kms("ScheduleKeyDeletion", ["KeyId": signingKey.id.uuid]).status == 200)
        #expect(try await sweep(afterDays: 31) == 1)
        #expect(try store.kms.signingMaterial(of: signingKey.id) == nil)
    }

    @Test func `a disabled key stops decrypting, even a value that was just read`() async throws {
        let body = #"{"SecretId":"s"}"#
        #expect(try await service.call("GetSecretValue", json: body).status == 200)
        try await callKMS("DisableKey")
        #expect(try await service.call("GetSecretValue", json: body).refusal.type == "DecryptionFailure")
    }

    @Test func `key material is not stored in plaintext`() throws {
        let store = service.store
        let reference = key.newestGeneration.reference
        let row = try store.environment.read { txn in
            try store.open(store.tables.keyMaterial, key: reference.utf8.span.bytes, in: txn)
        }
        let wrapped = try #require(row)
        let material = try store.keyring.unwrapKeyMaterial(wrapped.span.bytes, reference: reference).withUnsafeBytes {
            Data($0)
        }
        let file = try Data(contentsOf: URL(fileURLWithPath: store.environment.path + "/data.mdb"))
        let found = [Data(reference.utf8), material].map { file.range(of: $0) != nil }
        #expect(found == [true, false])
    }
}
