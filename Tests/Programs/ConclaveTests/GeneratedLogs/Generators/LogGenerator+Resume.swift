import Crypto
import Secrets
import State

@testable import ParameterStore
@testable import Replicas
@testable import SecretsSupport
@testable import Standby
@testable import StateSupport

extension LogGenerator {
    /// Recovers a secret and a parameter from a paused region, twice, and resumes the region.
    func generateResume() throws {
        let propose = proposer(of: ResumeCommand.self)
        let peer = try connectedPeer()
        let hold = ResumeHold.approved(chance(90) ? .takeNewer : .keepRestored, losses: .of(uniqueName()))
        try submit(.region(.setPaused(true, region: peer)))
        try propose(40, .hold(region: peer, .awaitingOperator(problem: maybe(uniqueName()))))
        try propose(95, .hold(region: peer, hold))
        let secret = SecretReference.of(chance(80) ? uniqueName() : commonName())
        let id = try parameterID(chance(80) ? uniqueName() : commonName())
        for _ in 0..<2 {
            let source = RecoverySource(
                position: TimelinePosition(timeline: .founding, index: number(1...3)), requestIndex: number(0...3),
                promotionEpoch: number(0...2), isRuleReplica: true, otherReplicas: [])
            let parameter = ParameterContent(
                labels: [], tags: tags(), history: [], currentVersion: try parameterVersion(number(1...3), of: id),
                olderVersions: [])
            let key = SecretKey(account: account, name: secret.name)
            let items = [
                try? store.recovery.encrypt(
                    RecoveredItem(source: source, content: .secret(key, secret.suffix, copiedContent()))),
                RecoveredItem(source: source, content: .parameter(id, secret.suffix, parameter)),
            ]
            try propose(90, .recover(from: peer, items.compactMap { $0 }.map { .init(item: $0, isNew: chance(90)) }))
        }
        try propose(90, .release(region: peer, hold))
        try submit(.region(.setPaused(false, region: peer)))
    }
}
