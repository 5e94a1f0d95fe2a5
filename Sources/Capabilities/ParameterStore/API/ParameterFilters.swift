internal import API
internal import Glibc
internal import State

/// AWS's `ParameterStringFilter`.
struct FilterInput: InputStructure {
    fileprivate static let valuesShape = StringListShape(count: 1...50, element: StringShape(1...1_024))
    private static let keyPattern = ShapePattern("tag:.+|Name|Type|KeyId|Path|Label|Tier|DataType") { bytes in
        ParameterFilters.Key(named: String(decoding: bytes, as: UTF8.self)) != nil
    }

    let key: String
    let option: String?
    let values: [String]

    /// The filter's contents, which bind a page token to this filter.
    var tokenScope: [String] { [key, option ?? "", String(values.count)] + values }
}

extension FilterInput {
    init(reading members: inout Members) {
        key = members.required("Key", StringShape(1...132, pattern: Self.keyPattern))
        option = members.optional("Option", StringShape(1...10))
        values = members.optional("Values", Self.valuesShape) ?? []
    }
}

/// AWS's deprecated `ParametersFilter`, which matches names by prefix.
struct LegacyFilterInput: InputStructure {
    let filter: FilterInput

    init(reading members: inout Members) {
        let key = members.required("Key", StringShape(oneOf: ["Name", "Type", "KeyId"]))
        filter = FilterInput(
            key: key, option: key == "Name" ? "BeginsWith" : nil,
            values: members.required("Values", FilterInput.valuesShape)
        )
    }
}

/// The filters of a list request. Every filter must match, and a filter matches if any of its values does.
struct ParameterFilters: Sendable {
    enum Key: String {
        case path = "Path"
        case name = "Name"
        case type = "Type"
        case keyID = "KeyId"
        case tier = "Tier"
        case dataType = "DataType"
        case label = "Label"
        case tag = "tag:"

        init?(named text: String) {
            let isTag = text.utf8.starts(with: Self.tag.rawValue.utf8)
            guard let key = isTag ? .tag : Self(rawValue: text), text != Self.tag.rawValue else { return nil }
            self = key
        }

        /// The valid options, in the order of AWS's error message. The last one is the default.
        fileprivate var options: [Option] {
            switch self {
            case .path: [.recursive, .oneLevel]
            case .name: [.contains, .beginsWith, .equals]
            case .label: [.equals]
            case .type, .keyID, .tier, .dataType, .tag: [.beginsWith, .equals]
            }
        }
    }

    fileprivate enum Option: String {
        case equals = "Equals"
        case beginsWith = "BeginsWith"
        case contains = "Contains"
        case oneLevel = "OneLevel"
        case recursive = "Recursive"
    }

    private struct Filter {
        let key: Key
        let option: Option
        /// Normalized values: names have a leading slash, paths have a trailing slash, and `Contains` values are in
        /// lower case.
        let values: [String]
        let tag: TagKey
    }

    private var filters: [Filter] = []

    /// - Parameter keys: The filter keys that the operation accepts.
    init(_ inputs: [FilterInput], keys: [Key]) throws(APIError) {
        var seenKeys: Set<String> = []
        for input in inputs {
            guard let key = Key(named: input.key), keys.contains(key) else {
                let validList = keys.filter { $0 != .tag }.map(\.rawValue).joined(separator: ", ")
                throw APIError(
                    .ssm("InvalidFilterKey"),
                    "The following filter key is not valid: \(input.key). Valid filter keys include: [\(validList)].")
            }
            guard seenKeys.insert(input.key).inserted else {
                throw APIError(
                    .ssm("InvalidFilterKey"),
                    "The following filter is duplicated in the request: \(input.key). A request can contain only one occurrence of a specific filter."
                )
            }
            guard let option = key.options.last(where: { $0.rawValue == input.option ?? $0.rawValue }) else {
                let validList = key.options.filter { $0 != .contains }.map(\.rawValue).joined(separator: ", ")
                throw APIError(
                    .ssm("InvalidFilterOption"),
                    "The following filter option is not valid: \(input.option ?? ""). Valid options include: [\(validList)]."
                )
            }
            guard key == .tag || !input.values.isEmpty else {
                throw APIError(
                    .ssm("InvalidFilterValue"),
                    "The following filter values are missing : null for filter key \(input.key).")
            }
            let values = try input.values.map { value throws(APIError) in try Self.normalized(value, key, option) }
            filters.append(
                Filter(
                    key: key, option: option, values: values, tag: TagKey(String(input.key.unicodeScalars.dropFirst(4)))
                ))
        }
    }

    private static func normalized(_ value: String, _ key: Key, _ option: Option) throws(APIError) -> String {
        switch key {
        case .name:
            let name = value.trimmingSpaces
            return option == .contains ? name.lowercased() : name.hasPrefix("/") ? name : "/" + name
        case .path:
            guard let path = ParameterPath(value) else { throw .malformedPath }
            return path.prefix
        case .type, .tier:
            let names =
                key == .type
                ? ParameterType.allCases.map(\.name) : ParameterTier.allCases.map(\.name) + ["Intelligent-Tiering"]
            guard option == .beginsWith && key == .tier || names.contains(value) else {
                throw APIError(
                    .ssm("InvalidFilterValue"),
                    "The following filter value is not valid: \(value). Valid values include: [\(names.joined(separator: ", "))]."
                )
            }
            return value
        case .keyID, .dataType, .label, .tag: return value
        }
    }

    /// The range of the account's parameters that has to be scanned.
    var range: ParameterScan.Range {
        if let filter = filters.first(where: { $0.key == .name && $0.option != .contains }) {
            return filter.option == .equals
                ? .names(filter.values.compactMap { try? ParameterName($0) }) : .startingWith(filter.values)
        }
        guard let filter = filters.first(where: { $0.key == .path }) else { return .startingWith(["/"]) }
        if filter.option == .oneLevel, filter.values.count == 1, let path = ParameterPath(filter.values[0]) {
            return .oneLevel(path)
        }
        return .startingWith(filter.values)
    }

    /// The approximate factor by which these filters slow down the scan of a row.
    var costFactor: Int { 1 + filters.reduce(0) { $0 + 1 + $1.values.count } / 50 }

    /// The version that the other filters apply to: the newest or, with a label filter, the one with the first listed
    /// label that the parameter has.
    func version(in record: ParameterRecord) -> Int64? {
        guard let filter = filters.first(where: { $0.key == .label }) else { return record.currentVersion.number }
        return filter.values.lazy.compactMap(record.version(labelled:)).first
    }

    func matchesAll(_ version: ParameterVersion, of record: ParameterRecord) -> Bool {
        filters.allSatisfy { filter in
            func matches(_ text: String?) -> Bool {
                guard let text = text?.utf8 else { return false }
                return filter.values.contains {
                    filter.option == .beginsWith ? text.starts(with: $0.utf8) : text.elementsEqual($0.utf8)
                }
            }
            let name = record.id.name
            switch filter.key {
            case .name where filter.option == .contains:
                let text = name.displayName.lowercased()
                return filter.values.contains {
                    !$0.utf8.contains(0) && text.withCString { [part = $0] in strstr($0, part) != nil }
                }
            case .name: return matches(name.path)
            case .path:
                return filter.values.contains {
                    name.path.utf8.starts(with: $0.utf8)
                        && (filter.option == .recursive
                            || !name.path.utf8.dropFirst($0.utf8.count).contains(ParameterName.slash))
                }
            case .type: return matches(version.settings.type.name)
            case .keyID: return matches(version.settings.keyID)
            case .tier: return matches(version.settings.tier.name)
            case .dataType: return matches(version.settings.dataType.name)
            case .label: return true
            case .tag:
                // As in AWS, BeginsWith acts as Equals here.
                guard let tag = record.tags.first(where: { $0.key == filter.tag }) else { return false }
                return filter.values.isEmpty || filter.values.contains { $0.utf8.elementsEqual(tag.value.utf8) }
            }
        }
    }
}
