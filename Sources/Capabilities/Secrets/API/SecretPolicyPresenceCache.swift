internal import API
internal import State
internal import Threads

/// Caches whether any secret has a resource policy. Usually none has, and then calls by an account's root skip the
/// policy lookup.
///
/// Thread-safe.
final class SecretPolicyPresenceCache: Component {
    private let store: StateStore
    private let applier: Applier
    private let cached = PerThread<(exist: Bool, policyIndex: UInt64)?>(nil)

    init(store: StateStore, applier: Applier) {
        self.store = store
        self.applier = applier
    }

    var mayHavePolicies: Bool {
        let index = applier.policyChangeIndex
        if let cachedResult = cached.withLocal({ $0 }), cachedResult.policyIndex == index { return cachedResult.exist }
        // A policy that is applied but not yet committed is invisible here, so assume that one exists.
        guard let lookup = try? store.secrets.hasResourcePolicies(), lookup.appliedIndex >= index else { return true }
        cached.withLocal { $0 = (lookup.exist, index) }
        return lookup.exist
    }

    func everySecond() {}
}
