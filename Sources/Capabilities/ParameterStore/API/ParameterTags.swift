internal import API
internal import AuditRecords
internal import Crypto
internal import JSON
internal import NIOCore
internal import Policies
internal import State

/// SSM's `Tag`.
struct ParameterTagInput: InputStructure {
    /// The request parser treats every member named `Value` as a secret, including a tag's, so this shape converts it
    /// back to a string.
    private struct ValueShape: Shape {
        var placeholder: String { "" }

        func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> String? {
            let text: JSONValue = if case .secret(let bytes) = value { .string(bytes.unwipedString) } else { value }
            return StringShape(0...256, pattern: ParameterTagInput.pattern).read(text, at: path, &problems)
        }
    }

    static let listShape = StructureListShape(Self.self, count: 0...1_000)
    static let keyShape = StringShape(1...128, pattern: pattern)
    private static let pattern = ShapePattern(#"^([\p{L}\p{Z}\p{N}_.:/=+\-@]*)$"#) { bytes in
        String(decoding: bytes, as: UTF8.self).unicodeScalars.allSatisfy { scalar in
            switch scalar.properties.generalCategory {
            case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .spaceSeparator,
                .lineSeparator,
                .paragraphSeparator, .decimalNumber, .letterNumber, .otherNumber:
                true
            default: "_.:/=+-@".unicodeScalars.contains(scalar)
            }
        }
    }

    let tag: Tag

    init(reading members: inout Members) {
        tag = Tag(key: TagKey(members.required("Key", Self.keyShape)), value: members.required("Value", ValueShape()))
    }
}

extension [ParameterTagInput] {
    /// The tags to store. A repeated key keeps its last value. A list that exceeds the limit is cut after the first
    /// excess tag.
    private var effectiveTags: [Tag] {
        var tags: [Tag] = []
        for input in self where tags.count <= ParameterRecord.tagsMax { tags = tags.setting([input.tag]) }
        return tags
    }

    /// Policies are evaluated against the tags that will be stored.
    func condition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.tagKeys), .requestTag:
            effectiveTags.map { TagInput(key: $0.key.rawValue, value: $0.value) }.condition(key)
        default: nil
        }
    }

    func validated() throws(APIError) -> [Tag] {
        let tags = effectiveTags
        try refuseSystemTags(tags.map(\.key.rawValue))
        guard tags.count <= ParameterRecord.tagsMax else { throw ParameterFailure.tooManyTags.apiError }
        return tags
    }
}

private func refuseSystemTags(_ keys: [String]) throws(APIError) {
    guard !keys.contains(where: { $0.lowercased().hasPrefix("aws:") }) else {
        throw .invalid("Caller is an end user and not allowed to mutate system tags")
    }
}

/// The resource that the three tagging operations act on.
struct TaggedResource: InputStructure {
    private static let types = StringShape(oneOf: [
        "Document", "ManagedInstance", "MaintenanceWindow", "Parameter", "PatchBaseline", "OpsItem", "OpsMetadata",
        "Automation", "Association",
        "CloudConnector",
    ])

    private let type: String
    private let resourceID: String

    init(reading members: inout Members) {
        type = members.required("ResourceType", Self.types)
        resourceID = members.required("ResourceId", StringShape())
    }

    func id(_ call: Call) throws(APIError) -> ParameterID {
        // A name taken from an ARN after `parameter/` has no leading slash, so also try it with one.
        guard type == "Parameter", ParameterShapes.name.isSatisfied(by: resourceID),
            let requested = (try? RequestedParameter(resourceID, .nameOrARN))
                ?? (try? RequestedParameter("/" + resourceID, .name))
        else { throw .invalidResourceID }
        return try requested.id(call)
    }

    var itemID: String { resourceID.trimmingSpaces }
}

enum AddTagsToResource: Operation {
    static let name = "AddTagsToResource"
    static let cost = CostClass.light
    static let isOneProposal = true

    struct Input: InputStructure {
        let resource: TaggedResource
        let tags: [ParameterTagInput]

        init(reading members: inout Members) {
            resource = TaggedResource(reading: &members)
            tags = members.required("Tags", ParameterTagInput.listShape)
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try input.resource.id(call))
    }
    static func itemID(of input: Input) -> String? { input.resource.itemID }
    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? { input.tags.condition(key) }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        let tags = try input.tags.validated()
        call.record(tags: tags)
        return try call.proposeTagChange(.tag(try input.resource.id(call), tags))
    }
}

enum RemoveTagsFromResource: Operation {
    static let name = "RemoveTagsFromResource"
    static let cost = CostClass.light
    static let isOneProposal = true

    struct Input: InputStructure {
        let resource: TaggedResource
        let keys: [String]

        init(reading members: inout Members) {
            resource = TaggedResource(reading: &members)
            keys = members.required("TagKeys", StringListShape(count: 0...500, element: ParameterTagInput.keyShape))
        }
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        .parameter(try input.resource.id(call))
    }
    static func itemID(of input: Input) -> String? { input.resource.itemID }
    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        key == .known(.tagKeys) ? .texts(input.keys) : nil
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try refuseSystemTags(input.keys)
        return try call.proposeTagChange(.untag(try input.resource.id(call), input.keys.map(TagKey.init)))
    }
}

enum ListTagsForResource: ReadOperation {
    static let name = "ListTagsForResource"

    static func resource(of input: TaggedResource, _ call: Call) throws(APIError) -> Resource {
        .parameter(try input.id(call))
    }
    static func itemID(of input: TaggedResource) -> String? { input.itemID }
    static func resourceKey(of input: TaggedResource, _ call: Call) -> ResourceKey? {
        call.parameterIDs.first?.resource
    }

    static func read(_ input: TaggedResource, _ call: Call, _ permissions: CallerPermissions) throws(APIError)
        -> ByteBuffer
    {
        let reader = ParameterReader(call, permissions)
        let id = try input.id(call)
        let record = try reader.query(id, id.arn(in: call.services.scope), for: .listTagsForResource) { record, _ in
            record
        }
        guard let tags = record?.tags else { throw .invalidResourceID }
        return ClosureOutput { $0.member("TagList", tags) }.encoded
    }
}

extension Call {
    /// Audits the tags explicitly: they affect access, and the audited request parameters omit every member named
    /// `Value`.
    func record(tags: [Tag]) { for tag in tags { state.audit?.add { $0.add(.detail, "tag=\(tag.key)=\(tag.value)") } } }

    fileprivate func proposeTagChange(_ command: ParameterCommand) throws(APIError) -> Reply<NoOutput> {
        try propose(command).map { result throws(APIError) in
            if case .failure(let failure) = result {
                throw failure == .notFound ? .invalidResourceID : failure.apiError
            }
            return NoOutput()
        }
    }
}
