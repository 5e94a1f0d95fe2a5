package import Policies

/// A tag in a request. AWS's model makes both members optional.
package struct TagInput: InputStructure {
    package let key: String?
    package let value: String?

    package init(key: String?, value: String?) {
        self.key = key
        self.value = value
    }

    package init(reading members: inout Members) {
        key = members.optional("Key", Shapes.tagKey)
        value = members.optional("Value", Shapes.tagValue)
    }

    package static let list = StructureListShape(TagInput.self)
}

extension [TagInput] {
    /// Returns the value of `aws:RequestTag/...` or `aws:TagKeys` for a call with these tags.
    package func condition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.tagKeys): .texts(compactMap(\.key))
        case .requestTag(let name):
            ContextValue(tagValues: filter { $0.key?.lowercased() == name }.map { $0.value ?? "" })
        default: nil
        }
    }
}
