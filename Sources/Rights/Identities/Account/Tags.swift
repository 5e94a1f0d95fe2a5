/// An IAM tag (iam-api.md section 9).
package struct IAMTag: Codable, Hashable, Sendable {
    package let key: String
    package let value: String

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }
}

/// A taggable IAM resource, identified by name or ARN.
package enum TaggableResource: Sendable {
    case user(String)
    case role(String)
    case instanceProfile(String)
    case policy(arn: String)
    case openIDProvider(arn: String)
}

extension AccountIdentities {
    package func tags(of resource: TaggableResource, _ request: PageRequest) throws(IdentityFailure) -> Page<IAMTag> {
        let tags = try find(resource).tags
        return Page(request, of: tags.sorted { SortKey($0.key) < SortKey($1.key) }) { SortKey($0.key) }
    }

    /// Adds tags, replacing existing tags that have the same key.
    package mutating func tag(_ resource: TaggableResource, _ tags: [IAMTag]) throws(IdentityFailure) {
        var record = try find(resource)
        record.tags = try Self.mergedTags(tags, into: record.tags, of: type(of: record))
        put(record)
    }

    /// Removes tags. Unknown keys are ignored.
    package mutating func untag(_ resource: TaggableResource, _ keys: [String]) throws(IdentityFailure) {
        var record = try find(resource)
        let recordType = type(of: record)
        let keys = Set(keys.map { Self.normalizedKey($0, recordType) })
        record.tags.removeAll { keys.contains(Self.normalizedKey($0.key, recordType)) }
        put(record)
    }

    /// - Parameter type: The type of the record being tagged.
    static func mergedTags(_ new: [IAMTag], into old: [IAMTag] = [], of type: any Taggable.Type) throws(IdentityFailure)
        -> [IAMTag]
    {
        guard !new.contains(where: { $0.key.asciiLowercased.hasPrefix("aws:") }) else {
            throw IdentityFailure(.invalidInput, "Tag keys beginning with aws: are reserved for system use.")
        }
        guard Set(new.map { normalizedKey($0.key, type) }).count == new.count else {
            let note = type.tagKeysIgnoreCase ? " Please note that Tag keys are case insensitive." : ""
            throw IdentityFailure(.invalidInput, "Duplicate tag keys found.\(note)")
        }
        var tags = old
        for tag in new {
            if let position = tags.firstIndex(where: { normalizedKey($0.key, type) == normalizedKey(tag.key, type) }) {
                tags[position] = tag
            } else {
                tags.append(tag)
            }
        }
        guard tags.count <= Quota.tagsMax else {
            throw IdentityFailure(.limitExceeded, "The number of tags has reached the maximum limit.")
        }
        return tags
    }

    private static func normalizedKey(_ key: String, _ type: any Taggable.Type) -> String {
        type.tagKeysIgnoreCase ? key.lowercased() : key
    }

    private func find(_ resource: TaggableResource) throws(IdentityFailure) -> any Taggable {
        switch resource {
        case .user(let name): try find(UserRecord.self, name)
        case .role(let name): try find(RoleRecord.self, name)
        case .instanceProfile(let name): try find(InstanceProfileRecord.self, name)
        case .policy(let arn): try findLocalPolicy(arn)
        case .openIDProvider(let arn):
            try findProvider(arn) { .notFound("OpenId connect Provider \($0) cannot be found.") }
        }
    }
}
