internal import Access
internal import AuditTrail
internal import Gateway
internal import Node
internal import OpenSSL
internal import SecretStore
internal import Synchronization

/// Answers what operators ask about accounts and access, and keeps house for the services, once the node serves clients. Safe from any thread.
final class AccessDesk: Sendable {
    private let services = Mutex<Services?>(nil)

    func open(_ services: Services) { self.services.withLock { $0 = services } }

    func everySecond() { services.withLock { $0 }?.everySecond() }

    func answer(_ question: AccessQuestion) async throws -> AdminDesk.Answer {
        guard let services = services.withLock({ $0 }) else { return .early }
        return AdminDesk.Answer(body: SecretBytes(copying: JSONText.bytes(try await question.answer(by: services)).span.bytes))
    }

    func answer(_ request: AccountRequest, by member: ClusterMember) async throws -> AdminDesk.Answer {
        guard let accounts = services.withLock({ $0 }).map(Accounts.init) else { return .early }
        switch request {
        case .list:
            return AdminDesk.Answer(body: SecretBytes(copying: JSONText.bytes(AccountList(accounts: try await accounts.list())).span.bytes))
        case .create(let number, let alias): return AdminDesk.Answer(showing: try await accounts.create(number, alias: alias))
        case .createRootKey(let account): return AdminDesk.Answer(showing: try await accounts.createRootKey(of: account))
        case .setDisabled(let isDisabled, let account): try await accounts.setDisabled(isDisabled, account)
        case .disableRootKey(let id, let account): try await accounts.disableRootKey(id, of: account)
        }
        return AdminDesk.Answer(error: try await spread(by: member))
    }

    func providerKeys(of provider: String, setting keySet: String?, by member: ClusterMember) async throws -> AdminDesk.Answer {
        guard let accounts = services.withLock({ $0 }).map(Accounts.init) else { return .early }
        if let keySet {
            try await accounts.setProviderKeys(keySet, of: provider)
            if let error = try await spread(by: member) { return AdminDesk.Answer(error: error) }
        }
        return AdminDesk.Answer(body: SecretBytes(copying: JSONText.bytes(try await accounts.providerKeys(of: provider)).span.bytes))
    }

    /// Returns when every node that answers has applied what this one has, so that none of them takes a key that does not count any more.
    ///
    /// - Returns: Nil, or a sentence about those that have not.
    private func spread(by member: ClusterMember) async throws -> String? {
        let index = member.node.applier.appliedIndex
        // A node that has died still counts for some seconds.
        for _ in 0..<200 {
            if try await member.look().others.allSatisfy({ $0.applied >= index }) { return nil }
            try await Task.sleep(for: .milliseconds(50))
        }
        return "the cluster has done it, but a node that is behind has not heard of it yet; run the command again to see whether it has"
    }
}

extension AdminDesk.Answer {
    fileprivate static let early = AdminDesk.Answer(error: "the node does not serve clients yet; try again in a moment")

    /// The only time that the secret of a key is shown: see ``ShownKey``.
    fileprivate init(showing key: AccessKey) {
        OpenRecord.current?.add {
            $0.add(.account, key.principal.account)
            $0.add(.issuedKey, key.id)
        }
        let names = #"{"account":"\#(key.principal.account)","access_key_id":"\#(key.id)","secret_access_key":""#
        self.init(body: SecretBytes(names, key.secret, #""}"#))
    }
}

extension SecretBytes {
    /// A secret between two texts.
    convenience init(_ before: String, _ secret: SecretBytes, _ after: String) {
        let (before, after) = (Array(before.utf8), Array(after.utf8))
        self.init(count: before.count + secret.count + after.count) { destination in
            destination.copyBytes(from: before)
            secret.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: destination[before.count...]).copyMemory(from: $0) }
            UnsafeMutableRawBufferPointer(rebasing: destination[(before.count + secret.count)...]).copyBytes(from: after)
        }
    }
}
