import ByteCodec
import Keyring
import Testing

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Replicas in other accounts")
struct AccountReplicaTests {
    @Test("a late copy changes nothing")
    func late() throws {
        // One account is enough here, since only the API checks that the accounts differ.
        let place = try RegionFixture("here")
        let primary = SecretReference.of("p")
        let replica = SecretReference.of("r")
        func arn(_ secret: SecretReference) -> SecretARN {
            place.store.scope.arn(account: StoreFixture.account, secret)
        }
        func apply(_ command: AccountReplicaCommand) throws {
            #expect(try place.fixture.apply(.accountReplica(command)).failure == nil)
        }
        func copy(after version: String) throws -> AccountReplicaCommand {
            _ = try place.fixture.put("p", version, value: version)
            let delivery = try #require(
                try place.store.accountReplicas.pendingCopies(after: 0, skipping: DeliveryBackoff(), limit: 1).first
            ).delivery
            return .copy(
                primary, logIndex: delivery.logIndex,
                delivery.copy.mapValues { ReplicaValue(value: $1, fingerprint: .of("f")) })
        }
        try place.create("p", "one")
        try apply(.create(CreateSecret(secret: replica), primary: arn(primary)))
        try apply(.associate(primary, replica: arn(replica), role: nil))
        let second = try copy(after: "v2")
        let third = try copy(after: "v3")
        let fourth = try copy(after: "v4")
        for command in [third, second, .disassociate(primary, replica: arn(replica)), fourth] {
            try apply(command)
            #expect(try place.fixture.record("r")?.version(labelled: .current)?.id.rawValue == "v3")
        }
        #expect(try place.store.accountReplicas.pendingCopies(after: 0, skipping: DeliveryBackoff(), limit: 1).isEmpty)
    }

    @Test("rows and commands have a stable encoding")
    func bytes() throws {
        let secret = SecretReference.of("n")
        let create = CreateSecret(secret: secret)
        let copy = SecretCopy<ReplicaValue>(account: StoreFixture.account, secret: secret, change: .values([]))
        func written(_ body: (inout [UInt8]) -> Void) -> [UInt8] {
            var bytes: [UInt8] = []
            body(&bytes)
            return bytes
        }
        let name: [UInt8] = written { $0.write(secret) }
        let arn: [UInt8] = written { $0.write(secret.arn) }
        let seven: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 7]
        let links: [(AccountLink, [[UInt8]])] = [
            (
                .primary(.init(replica: secret.arn, role: "r", minimumLogIndex: 7, result: .keyDenied)),
                [[1], arn, [1, 1, 1, 114], seven, [12]]
            ),
            (.replica(of: secret.arn, wasAssociated: true), [[1], arn, [0, 1]]),
        ]
        for (link, parts) in links {
            let bytes = link.encoded
            #expect(try bytes == Array(parts.joined()) && AccountLink(decoding: bytes.span.bytes) == link)
        }
        let commands: [(AccountReplicaCommand, [[UInt8]])] = [
            (.create(create, primary: secret.arn), [[1], written { $0.write(create) }, arn]),
            (.promote(secret), [[2], name]),
            (.associate(secret, replica: secret.arn, role: nil), [[3], name, arn, [0]]),
            (.disassociate(secret, replica: secret.arn), [[4], name, arn]),
            (.copy(secret, logIndex: 7, copy), [[5], name, seven, written { $0.write(replica: copy) }]),
            (.recordFailure(secret, logIndex: 7, .keyDisabled), [[6], name, seven, [9]]),
        ]
        for (command, parts) in commands {
            let mutation = Mutation.fixed(.accountReplica(command))
            let expected: [UInt8] = [28] + Array(parts.joined())
            #expect(Array(mutation.encode().suffix(expected.count)) == expected)
            #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
        }
    }
}
