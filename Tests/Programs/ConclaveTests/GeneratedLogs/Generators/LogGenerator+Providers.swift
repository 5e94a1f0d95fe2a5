import State

@testable import Providers

extension LogGenerator {
    func generateProviders() throws {
        let propose = proposer(of: ProviderCommand.self)
        let name = commonName() + ".example"
        let documents = PublishedDocuments(discovery: maybe("{}"), keySet: uniqueName())
        try propose(
            80, .allow(name, ProviderRule(issuer: "https://" + name, authorities: maybe("CA")), maybe(documents)))
        let revision = try store.get(ProviderRecord.key(name))?.revision ?? 0
        try propose(60, .recordAttempt(name, basis: revision, failure: maybe("timeout")))
        try propose(60, .storeDocuments(name, basis: revision, documents))
        try propose(60, .setManagedBy(name, [commonName()]))
        try propose(50, .remove(name))
    }
}
