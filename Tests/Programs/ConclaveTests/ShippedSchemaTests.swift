import Testing

@testable import Standby
@testable import AccessRequests
@testable import Apply
@testable import Backups
@testable import Exposure
@testable import KMS
@testable import Notifications
@testable import Operator
@testable import ParameterStore
@testable import Providers
@testable import Replicas
@testable import Rotation
@testable import Seals
@testable import Secrets
@testable import SignIn
@testable import Kubernetes
@testable import State
@testable import StateSupport
@testable import conclave

/// Logs, states and snapshots on disk contain these numbers. A release may add numbers but never changes one.
/// `GoldenTests` checks the encodings of individual cases.
@Suite("Stable numbers of the shipped schema")
struct ShippedSchemaTests {
    private let schema = Conclave.schema

    /// Expects that each type has these tags, and that the schema knows no others.
    private func expect<Value>(_ families: [(type: any TaggedValue.Type, tags: [Int])], in decoders: TagDecoders<Value>)
    {
        for (type, tags) in families { #expect(type.tags.sorted() == tags, "\(type)") }
        #expect((0...0xFFFF).filter(decoders.contains) == families.flatMap { $0.tags }.sorted())
    }

    @Test("command tags are fixed")
    func commands() {
        expect(
            [
                (SecretCommand.self, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 25]), (AccountCommand.self, [13, 14, 17]),
                (ClusterCommand.self, [15]),
                (MigrationStep.self, [16]), (BackupCommand.self, [18]), (PodsCommand.self, [19]),
                (RegionCommand.self, [20]),
                (SecretRotationCommand.self, [21]), (FunctionCommand.self, [22]), (AnchorTrailCommand.self, [23, 29]),
                (ChangeKeys.self, [24]),
                (RekeyCommand.self, [26]), (SealCommand.self, [27]), (AccountReplicaCommand.self, [28]),
                (SetAuditSwitch.self, [30]), (ClusterAccountCommand.self, [33]), (SignInCommand.self, [34]),
                (ProviderCommand.self, [35]),
                (ParameterCommand.self, [36]),
                (StandbyCommand.self, [37]),
                (ParameterReplicaCommand.self, [38]),
                (StandbyRotationCommand.self, [39]),
                (ReadinessCommand.self, [41]),
                (StandbyKeysCommand.self, [42]),
                (SwitchOverCommand.self, [40]),
                (AccessRequestCommand.self, [43]),
                (NotificationCommand.self, [45]),
                (UnrotatedValueCommand.self, [46]),
                (TimelineCommand.self, [50]),
                (SuccessionCommand.self, [51]),
                (ComparisonCommand.self, [52]),
                (StandInCommand.self, [60]),
                (ResumeCommand.self, [54]),
                (ReturnedMembersCommand.self, [57]),
                (PutLoginHolders.self, [58]),
                (SetAppliedSection.self, [59]),
            ], in: schema.commandDecoders)
    }

    @Test("answer tags are fixed")
    func answers() {
        expect(
            [(SecretAnswer.self, [1, 2, 3]), (RegionAnswer.self, [20, 21]), (ParameterAnswer.self, [40])],
            in: schema.answerDecoders)
        #expect(Outcome.kernelTags == [4, 5, 6])
        #expect([Outcome.session(1, history: 2), .deliveries([])].map { $0.encode()[1] } == [20, 21])
    }

    @Test("refusal tags are fixed")
    func refusals() {
        let cluster = 21 << 8
        expect(
            [
                (SecretFailure.self, Array(1...16) + [22]), (RegionFailure.self, [30]), (RotationFailure.self, [31]),
                (SealFailure.self, [cluster | 20, cluster | 21, cluster | 22]), (ParameterFailure.self, [40]),
                (StandbyFailure.self, [41]),
                (SwitchOverFailure.self, [42]),
                (AccessRequestFailure.self, [43]),
                (TimelineFailure.self, [50]),
            ], in: schema.refusalDecoders)
        let own: [StoreFailure] = [
            .accountNotFound, .accountAlreadyExists, .accessKeyInOtherAccount, .expired, .cluster(.lastNode),
            .accessChanged,
        ]
        #expect(own.map { Outcome.failed($0).encode()[2] } == [17, 18, 19, 20, 21, 23])
        #expect(StoreFailure.kernelTags.filter { $0 < 256 } == [17, 18, 19, 20, 21, 23])
        #expect(ClusterFailure.tags == Array(1...15))
    }

    @Test("the order of tables in snapshots is fixed")
    func tables() throws {
        let names = [
            "secrets", "values", "policies", "listing", "deletions", "accounts", "accessKeys", "nodes", "joinTokens",
            "cluster", "proposals",
            "proposalOrder", "versions", "identities", "regions", "replication", "deliveries", "rotations", "functions",
            "code", "invocations",
            "alarms", "audit", "keys", "keyMaterial", "dated", "signIn", "removals", "parameters", "parameterVersions",
            "parameterCounts",
            "parameterPolicies", "parameterRemovals", "accessRequests", "notifications", "unrotatedValues", "meta",
        ]
        #expect(schema.tables.map(\.name) == names)
        #expect(try StoreFixture(schema: schema).store.tables.all.map(\.name) == names)
    }

    @Test("the sweep's table numbers are fixed")
    func sweep() {
        let names = [
            "regions", "identities", "accessKeys", "keyMaterial", "keys", "accounts", "cluster", "nodes", "joinTokens",
            "functions", "code",
            "invocations", "audit", "policies", "replication", "rotations", "secrets", "versions", "values", "signIn",
            "removals", "parameters",
            "parameterVersions", "parameterRemovals", "accessRequests", "notifications", "unrotatedValues",
        ]
        #expect(schema.sweeps.map(\.table.name) == names)
        #expect(schema.sweeps.map(\.rule.number.rawValue) == Array(0...26))
    }

    @Test func everyTableIsSweptOrHasNothingEncrypted() {
        let plain = [
            "listing", "deletions", "dated", "deliveries", "alarms", "proposals", "proposalOrder", "meta",
            "parameterCounts", "parameterPolicies",
        ]
        #expect((schema.sweeps.map(\.table.name) + plain).sorted() == schema.tables.map(\.name).sorted())
    }

    @Test("the sweep stops at the last table of release 0.8.0 until every node supports later tables")
    func sweepAmongOlderNodes() {
        let values = SweepCursor(table: SweptTable(rawValue: 18))
        #expect(values.nextTable(in: schema, at: .v0_8) == nil)
        #expect(values.nextTable(in: schema, at: .v0_9)?.table == .signIn)
        #expect(SweepCursor(table: SweptTable(rawValue: 23)).nextTable(in: schema, at: .v0_9) == nil)
    }

    @Test("the order of secret observers is fixed, since it affects the state hash")
    func followers() throws {
        #expect(
            try StoreFixture(schema: schema).store.secrets.observers.map { "\(type(of: $0))" } == [
                "RotationSecretObserver", "ReplicasSecretObserver",
            ])
    }
}
