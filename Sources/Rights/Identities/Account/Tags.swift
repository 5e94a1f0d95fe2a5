/// A tag as IAM has them (iam-api.md section 9).
package struct Tag: Codable, Hashable, Sendable {
    package let key: String
    package let value: String

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }
}

/// What can have tags, by its name or ARN.
package enum TaggedThing: Sendable {
    case user(String)
    case role(String)
    case instanceProfile(String)
    case policy(arn: String)
    case openIDProvider(arn: String)
}

extension AccountIdentities {
    package func tags(of thing: TaggedThing, _ request: PageRequest) throws(IdentityFailure) -> Page<Tag> {
        let tags = try find(thing).tags
        return Page(request, of: tags.sorted { Place($0.key) < Place($1.key) }) { Place($0.key) }
    }

    /// Adds tags; one whose key is there already takes its place.
    package mutating func tag(_ thing: TaggedThing, _ tags: [Tag]) throws(IdentityFailure) {
        var record = try find(thing)
        record.tags = try Self.merged(tags, into: record.tags, of: type(of: record))
        put(record)
    }

    /// Keys that are not there do not matter.
    package mutating func untag(_ thing: TaggedThing, _ keys: [String]) throws(IdentityFailure) {
        var record = try find(thing)
        let kind = type(of: record)
        let keys = Set(keys.map { Self.folded($0, kind) })
        record.tags.removeAll { keys.contains(Self.folded($0.key, kind)) }
        put(record)
    }

    /// - Parameter type: Of the record that gets the tags.
    static func merged(_ new: [Tag], into old: [Tag] = [], of type: any Taggable.Type) throws(IdentityFailure) -> [Tag] {
        guard !new.contains(where: { $0.key.foldingCase.hasPrefix("aws:") }) else {
            throw IdentityFailure(.invalidInput, "Tag keys beginning with aws: are reserved for system use.")
        }
        guard Set(new.map { folded($0.key, type) }).count == new.count else {
            let note = type.tagKeysIgnoreCase ? " Please note that Tag keys are case insensitive." : ""
            throw IdentityFailure(.invalidInput, "Duplicate tag keys found.\(note)")
        }
        var tags = old
        for tag in new {
            if let position = tags.firstIndex(where: { folded($0.key, type) == folded(tag.key, type) }) {
                tags[position] = tag
            } else {
                tags.append(tag)
            }
        }
        guard tags.count <= Quota.tagsMax else { throw IdentityFailure(.limitExceeded, "The number of tags has reached the maximum limit.") }
        return tags
    }

    private static func folded(_ key: String, _ type: any Taggable.Type) -> String { type.tagKeysIgnoreCase ? key.lowercased() : key }

    private func find(_ thing: TaggedThing) throws(IdentityFailure) -> any Taggable {
        switch thing {
        case .user(let name): try find(UserRecord.self, name)
        case .role(let name): try find(RoleRecord.self, name)
        case .instanceProfile(let name): try find(InstanceProfileRecord.self, name)
        case .policy(let arn): try findPolicy(arn)
        case .openIDProvider(let arn): try findProvider(arn) { .missing("OpenId connect Provider \($0) cannot be found.") }
        }
    }
}
