internal import Identities
package import Policies

extension IdentityCache.Account {
    /// Whether the resource's tags may keep any caller of this account from one of the actions. True if a policy cannot
    /// be read.
    package func restricts(_ actions: [Action], on resource: ResourceName, byTags tags: RequestContext) -> Bool {
        identities.tagRestrictions?.restricts(actions, on: resource, tags: tags) ?? true
    }

    /// Whether a policy of this account depends on the `Type` of secrets. True if a policy cannot be read.
    package var testsSecretType: Bool { identities.tagRestrictions?.testsSecretType ?? true }
}
