import Identities
import State

@testable import AccessRequests

extension LogGenerator {
    func generateAccessRequests() throws {
        let propose = proposer(of: AccessRequestCommand.self)
        try propose(80, .expire(store.accessRequests.open(in: account).map(\.id)))
        for _ in 0..<3 {
            let requester = person()
            let id = AccessRequestRecord.idPrefix(of: requester.subject) + String(uniqueName().suffix(8))
            var request = AccessRequestRecord(
                id: id, account: account, grantID: commonName(), requester: requester, right: pick([.read, .write]),
                pattern: "a*", reason: uniqueName(), durationSeconds: number(1...7_200), approvers: "team",
                rotatesAfter: chance(80), createdAt: now, grantExpiresAt: maybe(now.adding(days: 1)))
            request.approverList = maybe([.team("team"), .person(subject: commonName())])
            request.unverifiedAddresses = chance(50) ? ["\(commonName())@example.org"] : []
            request.coversPersonalLogin = chance(50)
            try propose(90, .create(request))
            try propose(20, .withdraw(id, by: requester.name))
            try propose(80, .answer(id, isApproved: chance(80), by: person(), team: "team"))
            try propose(40, .end([id], by: commonName()))
        }
        let ended = try store.accessRequests.ended(in: account)
        for request in ended where request.rotation == .pending {
            try propose(70, .recordRotation(request.id, succeeded: chance(50), note: commonName()))
        }
        try propose(80, .remove(ended.map(\.id)))
    }

    private func person() -> AccessRequestRecord.Person {
        let name = commonName()
        return AccessRequestRecord.Person(
            issuer: "login.example", subject: name, email: maybe("\(name)@example.org"), name: name)
    }
}
