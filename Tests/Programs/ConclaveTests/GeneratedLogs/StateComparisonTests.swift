import ByteCodec
import LMDB
import Testing

@testable import Replicas
@testable import State
@testable import StateSupport

@Suite("Comparing two states of the shipped schema")
struct StateComparisonTests {
    private func differences(kept: StoreFixture, discarded: StoreFixture) throws -> [Difference] {
        var differences: [Difference] = []
        try StateComparison(kept: kept.store, discarded: discarded.store).forEachChange { _, kept, discarded in
            if let difference = Difference(kept: kept, discarded: discarded) { differences.append(difference) }
        }
        return differences
    }

    @Test func everyTableHasARuleAndEveryRuleATable() {
        let schema = GeneratedLog.schema
        #expect(Set((ComparisonRule.builtIn + schema.comparisonRules).map(\.table)) == Set(schema.tables.map(\.name)))
    }

    @Test(arguments: ["cluster", "regions", "signIn", "notifications", "functions", "identities"])
    func rowThatNoRuleUnderstandsIsListedInEitherState(table: String) throws {
        let plain = try StoreFixture(schema: GeneratedLog.schema)
        let other = try StoreFixture(schema: GeneratedLog.schema)
        let description = try #require(GeneratedLog.schema.table(named: table))
        let key = ShortBytes { $0.write(raw: Array("~new".utf8)) }
        try other.store.environment.write { txn in
            try other.store.sealOutsideLog([1], in: other.store.tables[description], key: key, &txn)
        }
        let found = try differences(kept: plain, discarded: other) + differences(kept: other, discarded: plain)
        #expect(found.map(\.text) == ["row \(table)/~new: created", "row \(table)/~new: deleted"])
        #expect(found.allSatisfy { $0.effects == [.accessMayWiden] })
    }
}
