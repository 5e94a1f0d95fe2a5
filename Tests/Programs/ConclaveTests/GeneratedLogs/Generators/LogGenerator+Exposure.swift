import Secrets
import State

@testable import Exposure
@testable import SecretsSupport

extension LogGenerator {
    func generateExposure() throws {
        let propose = proposer(of: UnrotatedValueCommand.self)
        let value = UnrotatedValue(
            account: account, arn: arn(of: .of(commonName())).description, versionIDs: [uniqueName()],
            requestID: uniqueName(), person: commonName(), reason: uniqueName(), isPartial: chance(50), since: now)
        try propose(80, .put(value))
        var replaced = value
        replaced.replacedAt = now
        try propose(50, .put(replaced))
        try propose(50, .remove(arn: value.arn))
        let holders = LoginHolders(of: value.arn, chance(70) ? [commonName(), uniqueName()] : [])
        try proposer(of: PutLoginHolders.self)(80, PutLoginHolders(holders: holders))
    }
}
