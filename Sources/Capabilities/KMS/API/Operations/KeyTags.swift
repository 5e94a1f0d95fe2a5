internal import API
internal import JSON
internal import State

/// A tag with the member names that KMS uses (kms-api.md 5.3).
struct KeyTagInput: InputStructure {
    static let listShape = StructureListShape(KeyTagInput.self)
    static let countMax = 50

    let tag: TagInput

    init(reading members: inout Members) {
        tag = TagInput(
            key: members.required("TagKey", Shapes.tagKey), value: members.required("TagValue", Shapes.tagValue))
    }

    /// Merges `inputs` into `existingTags`. Existing tags keep their positions.
    static func adding(_ inputs: [TagInput], to existingTags: [Tag]) throws(APIError) -> [Tag] {
        let newTags = inputs.map { Tag(key: TagKey($0.key ?? ""), value: $0.value ?? "") }
        guard Set(newTags.map(\.key)).count == newTags.count else { throw APIError(.kms(.tag), "Duplicate tag keys") }
        var tags = existingTags
        for tag in newTags {
            guard !tag.key.rawValue.lowercased().hasPrefix("aws:") else {
                throw APIError(.kms(.tag), "Tags beginning with aws: are reserved")
            }
            if let index = tags.firstIndex(where: { $0.key == tag.key }) { tags[index] = tag } else { tags.append(tag) }
            guard tags.count <= countMax else { throw APIError(.kms(.tag), "Too many tags") }
        }
        return tags
    }
}

extension KMS {
    enum TagResource: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let tags: [TagInput]

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                tags = members.required("Tags", KeyTagInput.listShape).map(\.tag)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, use: KeyUse(tags: input.tags), call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireNotPendingDeletion()
            let tags = try KeyTagInput.adding(input.tags, to: key.record.tags)
            return try call.proposeEdit(key) { $0.tags = tags }
        }
    }

    enum UntagResource: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let tagKeys: [String]

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                tagKeys = members.required("TagKeys", Shapes.tagKeys)
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, use: KeyUse(tags: input.tagKeys.map { TagInput(key: $0, value: nil) }), call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireNotPendingDeletion()
            let tagKeys = Set(input.tagKeys.map { TagKey($0) })
            return try call.proposeEdit(key) { record in record.tags.removeAll { tagKeys.contains($0.key) } }
        }
    }

    enum ListResourceTags: KMSQuery {
        typealias Input = KeyListInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let tags = key.record.tags
            return try input.paging.page(
                "Tags", Array(tags.indices), of: key.arn, defaultLimit: 50, call, sortKey: KMSPaging.sortKey
            ) { json, index in
                json.member("TagKey", tags[index].key.rawValue)
                json.member("TagValue", tags[index].value)
            }
        }
    }
}
