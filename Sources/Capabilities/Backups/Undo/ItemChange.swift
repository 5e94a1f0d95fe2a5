internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// What one log entry does to one secret or parameter.
struct ItemChange {
    enum Source {
        /// A command of secrets or parameters in this region.
        case local(ChangeAttribution.Author, mayDelete: Bool)
        /// Another region's changes. Entries from a region below ``FeatureLevel/v0_11`` have no attribution.
        case delivery(ChangeAttribution?)
        /// Any other command that names the item, such as a promotion.
        case cluster
    }

    let item: ItemID
    let source: Source
    /// Nil if the item does not exist.
    var before: ItemRevision?
    var after: ItemRevision?
    /// The item's state before the entry, if the history may have to save it.
    var encodedState: [UInt8]?

    var isLocal: Bool { if case .local = source { true } else { false } }

    var hasEffect: Bool {
        isLocal
            ? before?.changeIndex != after?.changeIndex || before?.changedAt != after?.changedAt
            : before?.content != after?.content || isReplacement
    }

    var isDeletion: Bool { after == nil || isReplacement }
    var isCreation: Bool { before == nil || isReplacement }

    /// Whether one delivery has deleted the item and created another with its name.
    private var isReplacement: Bool {
        guard let old = before?.suffix, let new = after?.suffix else { return false }
        return old != new
    }

    var author: ChangeAttribution.Author {
        switch source {
        case .local(let author, _): return author
        case .cluster: return .system
        case .delivery(let attribution):
            if let author = attribution?.author, author != .caller(nil) { return author }
            // The new version's author counts only if the delivery has skipped no other version.
            guard let version = newVersion, isCreation || after?.previousVersion == before?.content.current?.id else {
                return .caller(nil)
            }
            return version.author == SecretVersion.undoAuthor ? .restoration : .caller(version.author)
        }
    }

    /// When another region made the first and the last of the delivered changes, by its clocks; nil if unknown.
    var remoteTimes: (first: Timestamp, last: Timestamp)? {
        guard case .delivery(let attribution?) = source else { return nil }
        return (attribution.firstAt, attribution.lastAt)
    }

    /// The current version, unless it is older than the one before, as after AWSCURRENT has moved back.
    private var newVersion: ItemRevision.Version? {
        guard let version = after?.content.current else { return nil }
        guard let earlier = before?.content.current else { return version }
        return version.createdAt > earlier.createdAt ? version : nil
    }
}

extension Mutation {
    /// Returns one change for each item that the mutation may affect, without the revisions.
    func itemChanges(in schema: Schema) -> [ItemChange] {
        var sources: [ItemID: ItemChange.Source] = [:]
        if let (ids, kind) = command.parameterChange {
            let source: ItemChange.Source =
                switch kind {
                case .put(let arn): localSource(versionAuthor: arn)
                case .deletion, .expiration: localSource(mayDelete: true)
                case .other: localSource()
                }
            for id in ids { sources[.parameter(id)] = source }
        } else if let command = secretCommand {
            guard let name = command.secretName else { return [] }
            sources[.secret(SecretKey(account: account, name: name))] =
                switch command {
                case .deleteSecret, .purgeDeletedSecret: localSource(mayDelete: true)
                default: localSource(versionAuthor: command.newVersion?.author)
                }
        } else if let delivered = (command.value as? any DeliveryCommand)?.deliveredChanges, !delivered.isEmpty {
            for (resource, attribution) in delivered {
                var combined = attribution
                if case .delivery(let earlier?)? = sources[ItemID(resource)] {
                    combined = attribution.map(earlier.followed(by:))
                }
                sources[ItemID(resource)] = .delivery(combined)
            }
        } else {
            // A resource key does not say which kind of item it names.
            for resource in command.value.effects(in: schema).resources(in: account) {
                if let name = SecretName(resource.name) {
                    sources[.secret(SecretKey(account: resource.account, name: name))] = .cluster
                }
                if let name = try? ParameterName(resource.name) {
                    sources[.parameter(ParameterID(account: resource.account, name: name))] = .cluster
                }
            }
        }
        return sources.map { ItemChange(item: $0.key, source: $0.value) }
    }

    private var secretCommand: SecretCommand? {
        if case .createSecret(let creation, _)? = command.value as? RegionCommand { return .createSecret(creation) }
        return command.value as? SecretCommand
    }

    private func localSource(versionAuthor: String? = nil, mayDelete: Bool = false) -> ItemChange.Source {
        guard let versionAuthor, !isRestoration else { return .local(itemAuthor ?? .caller(nil), mayDelete: mayDelete) }
        return .local(.caller(versionAuthor), mayDelete: mayDelete)
    }
}
