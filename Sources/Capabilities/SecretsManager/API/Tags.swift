internal import API
internal import Policies
internal import Secrets
internal import State

/// AWS's tagging rules that the model does not carry (behaviour 2.5, 3.12), for TagResource and CreateSecret alike.
enum Tags {
    /// Keys with this beginning are AWS's own.
    private static let reservedPrefix = "aws:"

    /// - Throws: InvalidRequestException for more tags than a secret can have; InvalidParameterException for a tag without key (the text is
    ///   not known), a reserved key, or a key that occurs twice.
    static func parse(_ inputs: [TagInput]) throws(APIError) -> [Tag] {
        guard inputs.count <= StateLimits.tagsPerSecretMax else { throw APIError(.tooManyTags) }
        var tags: [Tag] = []
        var keys: Set<TagKey> = []
        for input in inputs {
            guard let text = input.key else { throw APIError(.invalidParameter, "You must provide a Key for every tag.") }
            let key = TagKey(text)
            guard !text.lowercased().hasPrefix(reservedPrefix) else {
                throw APIError(.invalidParameter, "You can't modify system tags. Tag key: '\(text)'.")
            }
            guard keys.insert(key).inserted else { throw APIError(.invalidParameter, "Duplicate tag keys in request") }
            tags.append(Tag(key: key, value: input.value ?? ""))
        }
        return tags
    }
}

/// TagResource (behaviour 3.12): adds tags or overwrites the values of those that are there.
enum TagResource: SecretOperation {
    static let name = "TagResource"

    struct Input: SecretInput {
        let secretID: String
        let tags: [TagInput]

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            tags = members.required("Tags", TagInput.list)
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { input.tags.condition(key) }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        let tags = try Tags.parse(input.tags)
        return try call.change(secret) { secret in .tagResource(secret, tags) }.map { outcome throws(APIError) in
            _ = try SecretOutput(outcome)
            return NoOutput()
        }
    }
}

/// UntagResource (behaviour 3.12): unknown keys are ignored.
enum UntagResource: SecretOperation {
    static let name = "UntagResource"

    struct Input: SecretInput {
        let secretID: String
        let keys: [String]

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            keys = members.required("TagKeys", Shapes.tagKeys)
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { key == .known(.tagKeys) ? .texts(input.keys) : nil }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        let keys = Set(input.keys.map { TagKey($0) })
        return try call.require(secret).flatMap { record throws(APIError) in
            // Only keys that are there are worth a log entry, whose length is bounded; the model bounds the request's list not at all.
            let present = (record.tags ?? []).map(\.key).filter(keys.contains)
            return try call.change(secret) { secret in .untagResource(secret, present) }
        }.map { outcome throws(APIError) in
            _ = try SecretOutput(outcome)
            return NoOutput()
        }
    }
}
