import AuditRecords
import Crypto
import Encodings
import Foundation
import Keyring
import LMDB
import SeededRandom
import Testing

import struct Raft.NodeID

@testable import State
@testable import StateSupport

extension LogGenerator {
    // MARK: Accounts

    func generateAccounts() throws {
        let propose = proposer(of: AccountCommand.self)
        try propose(10, .create)
        try propose(60, .putAccessKey(accessKey()))
        try propose(90, .changeIdentities(ChangeIdentities(basis: accountRevision(), rows: [userRow(), userRow()])))
        try submit(Command(ClusterAccountCommand(try store.clusterAccount() == nil ? account : nil)))
    }

    func accountRevision() throws -> AuthorizationRevision {
        let revision = try store.environment.read { txn in try store.accountRevision(of: account, in: txn) }
        return AuthorizationRevision(account: account, revision: revision ?? 0)
    }

    func accessKey() -> PutAccessKey {
        let id = pick([commonName(), uniqueName()])
        let wrapped = keyring.wrapCredential(plaintext(), accessKeyID: id, account: account.description)
        return PutAccessKey(id: id, wrappedSecret: wrapped, isActive: chance(70))
    }

    /// Returns the row of an IAM user with an access key, or its deletion.
    func userRow() -> ChangeIdentities.Row {
        let key = accessKey()
        let secret = Data(key.wrappedSecret).base64EncodedString()
        let json = #"{"accessKeys":[{"id":"\#(key.id)","isActive":true,"wrappedSecret":"\#(secret)"}],"path":"/"}"#
        return ChangeIdentities.Row(key: [2] + Array(commonName().utf8), content: chance(80) ? Array(json.utf8) : nil)
    }

    // MARK: Cluster

    func createCluster() throws {
        let cluster = CreateCluster(authorityPEM: "CA", sealedAuthorityKey: try sealedCAKey(), firstNode: .of("first"))
        try submit(.cluster(.createCluster(cluster)))
        for owner in [StoreFixture.otherAccount, StoreFixture.account] {
            account = owner
            try submit(.createAccount)
        }
    }

    func generateCluster() throws {
        let propose = proposer(of: ClusterCommand.self)
        let token = Digest.of(uniqueName())
        try propose(80, .createJoinToken(hash: token, expiresAt: now.adding(days: 1)))
        try propose(30, .revokeJoinToken(hash: token))
        try propose(80, .admitNode(tokenHash: token, .of(uniqueName())))
        let node = try activeNode()
        let keys = UpdateNode.KeyChange(current: pick(node.publicKeys), next: .of(uniqueName()))
        try propose(60, .updateNode(UpdateNode(id: node.id, keys: maybe(keys), version: commonName())))
        try propose(50, .removeNode(activeNode().id))
        try propose(30, .refound(by: pick([.survivor(node.id), .newcomer(.of(uniqueName()))])))
        try proposer(of: MigrationStep.self)(60, MigrationStep())

        try propose(70, .authority(.beginRotation(nextPEM: uniqueName(), sealedNextKey: sealedCAKey())))
        let cluster = try clusterRecord()
        for name in Self.peerRegions {
            try propose(
                90, .authority(.confirmTrust(pairedCluster: name, bundle: Digest(ofBundle: cluster.trustedPEM))))
        }
        let phaseStart = cluster.rotation?.phaseStartIndex ?? 0
        try propose(90, .authority(.advancePhase(from: phaseStart, nextNode: cluster.nextNodeID)))
    }

    func activeNode() throws -> NodeRecord { pick(try store.nodes().filter { $0.state == .active }) }

    private func clusterRecord() throws -> ClusterRecord { try #require(try store.clusterRecord()) }

    private func sealedCAKey() throws -> [UInt8] {
        let (table, key) = ClusterRecord.authorityKeyPlace
        return try keyring.sealRecord(
            key.span.bytes, table: table, key: key.span.bytes, revision: 1, term: keyring.currentTerm)
    }

    // MARK: Audit

    func generateAudit() throws {
        try submit(
            .setAuditSwitch(SetAuditSwitch(isOn: try store.auditSwitch()?.isOn != true, by: maybe(commonName()))))
        for node in [NodeID(1), NodeID(2)] {
            let head = try store.auditAnchor(of: node).head
            let keys = try store.pendingAuditRecords(of: node, limit: pick([0, 200, 200])).map(\.key)
            let anchor = AnchorTrailCommand(
                of: node, from: head, to: ChainHead(count: head.count + number(0...9), link: auditID()),
                missingRange: maybe(0...head.count), clearedKeys: keys)
            try submit(.anchorTrail(anchor))
        }
    }

    /// Returns an origin, which makes `apply` store the command's audit records.
    func auditOrigin() -> MutationOrigin {
        let call = AuditRecord(AuditFields(), at: now.millisecondsSince1970, requestID: auditID())
        return MutationOrigin(node: NodeID(number(1...2)), trailLength: number(0...99), callRecord: maybe(call))
    }

    private func auditID() -> AuditID { AuditID(high: random.next(), low: random.next()) }

    // MARK: Key rotation

    func generateRekeying() throws {
        let propose = proposer(of: RekeyCommand.self)
        try propose(30, .requestRotation)
        try propose(30, .requestWithSessionKey(endsSessions: chance(50)))
        try advanceRekeying(steps: pick([1, 3, 10, 30]))
    }

    /// Takes the leader's next steps in the rotation of the cluster's keys, if one is in progress.
    func advanceRekeying(steps: Int) throws {
        for _ in 0..<steps {
            let state = try store.rekeying()
            try #require(state.undecryptableRow == nil)
            switch state.phase {
            case .idle: return
            case .asked:
                try submit(.rekey(.reserveKeyTerm(term: state.newestTerm + 1)))
                continue
            case .spreading:
                try keyring.generateKeys(term: state.newestTerm, at: keyFile)
                log.keyrings.append(keyring.copy())
            case .forgetting: try keyring.destroyKeys(before: state.oldestTerm, at: keyFile)
            case .rewrapping, .retiring, .cutting: break
            }
            let advance = RekeyCommand.advancePhase(
                from: state.phaseStartIndex, nextNode: try clusterRecord().nextNodeID)
            try submit(.rekey(state.sweepCursor.map { .sweep($0.table) } ?? advance))
        }
    }
}
