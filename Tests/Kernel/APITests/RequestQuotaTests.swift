import Access
import Testing

@testable import API

@testable import State

struct RequestQuotaTests {
    private let root = Principal(rootOf: "123456789012", accessKeyID: "AKIA1")
    private let second = Timestamp(millisecondsSince1970: 1_000_000)

    private func user(_ name: String, key: String = "AKIA2") -> Principal {
        Principal(.user(Principal.User(id: "AIDA\(name)", name: name)), in: "123456789012", accessKeyID: key)
    }

    @Test func `each caller has one per-second quota across all its keys`() {
        let quota = RequestQuota(perSecondMax: 2)
        #expect(quota.tryAcquire(user("ann"), at: second) && quota.tryAcquire(user("ann", key: "AKIA3"), at: second))
        #expect(!quota.tryAcquire(user("ann"), at: second.adding(milliseconds: 999)))
        #expect(quota.tryAcquire(user("bob"), at: second))
        #expect(quota.tryAcquire(user("ann"), at: second.adding(milliseconds: 1_000)))
    }

    @Test func `all sessions of a role share one quota`() {
        func session(_ name: String) -> Principal {
            let session = Session(.role(id: "AROA1", name: "app"), name: name, issuedAt: 0, expiresAt: 1)
            return Principal(.session(session), in: "123456789012", accessKeyID: "ASIA\(name)")
        }
        let quota = RequestQuota(perSecondMax: 1)
        #expect(quota.tryAcquire(session("a"), at: second) && !quota.tryAcquire(session("b"), at: second))
    }

    private func federated(_ name: String, of user: Principal.User?) -> Principal {
        let session = Session(.federatedUser(of: user), name: name, issuedAt: 0, expiresAt: 1)
        return Principal(.session(session), in: "123456789012", accessKeyID: "ASIA1")
    }

    @Test func `each federated user of the root has its own quota`() {
        let quota = RequestQuota(perSecondMax: 1)
        #expect(
            quota.tryAcquire(federated("a", of: nil), at: second)
                && quota.tryAcquire(federated("b", of: nil), at: second))
        #expect(!quota.tryAcquire(federated("a", of: nil), at: second))
    }

    @Test(arguments: [("conclave-people", true), ("app", false)])
    func `each person has their own quota only in conclave-people`(role: String, isSeparate: Bool) {
        func session(_ name: String) -> Principal {
            var session = Session(.role(id: "AROA1", name: role), name: name, issuedAt: 0, expiresAt: 1)
            session.signIn = Session.SignIn(
                id: [], account: "123456789012", personName: name, hasSecondFactor: false, expiresAt: 1)
            return Principal(.session(session), in: "123456789012", accessKeyID: "ASIA1")
        }
        let quota = RequestQuota(perSecondMax: 1)
        #expect(["ann", "ann", "bob"].map { quota.tryAcquire(session($0), at: second) } == [true, false, isSeparate])
    }

    @Test func `a user shares its quota with its federated users`() {
        let quota = RequestQuota(perSecondMax: 2)
        let ann = Principal.User(id: "AIDAann", name: "ann")
        #expect(quota.tryAcquire(federated("a", of: ann), at: second) && quota.tryAcquire(user("ann"), at: second))
        #expect(!quota.tryAcquire(federated("b", of: ann), at: second))
    }

    @Test func `the root is exempt, and a limit of zero disables the quota`() {
        let quota = RequestQuota(perSecondMax: 1)
        #expect((0..<3).allSatisfy { _ in quota.tryAcquire(root, at: second) })
        #expect((0..<3).allSatisfy { _ in RequestQuota(perSecondMax: 0).tryAcquire(user("ann"), at: second) })
    }
}
