internal import API
internal import CPCRE2
internal import Crypto
internal import State

/// The PutParameter checks that need no encryption key: first of the input alone, then against the existing parameter.
struct PutRequest: Sendable {
    enum Tier: Equatable {
        case fixed(ParameterTier)
        /// Standard, unless the value's size, a policy or the number of parameters requires Advanced.
        case intelligent
    }

    let input: PutParameter.Input
    let id: ParameterID
    let tier: Tier?
    let policies: [ParameterPolicy]?
    let tags: [Tag]
    private let type: ParameterType?
    private let dataType: DataType?
    private let characterCount: Int

    init(_ input: PutParameter.Input, _ id: ParameterID, now: Timestamp) throws(APIError) {
        self.input = input
        self.id = id
        type = ParameterType.allCases.first { $0.name == input.type }
        tier = input.tier.map { name in ParameterTier.allCases.first { $0.name == name }.map(Tier.fixed) ?? .intelligent
        }
        guard input.keyID == nil || type ?? .secureString == .secureString else { throw .keyWithoutSecureString }
        guard input.tags.isEmpty || !input.overwrites else { throw .tagsWithOverwrite }
        tags = try input.tags.validated()
        policies = try input.policies.map { text throws(APIError) in try ParameterPolicy.parseList(text, now: now) }

        let dataTypeName = input.dataType ?? ""
        dataType = dataTypeName.isEmpty ? nil : DataType.allCases.first { $0.name == dataTypeName }
        guard dataType != nil || dataTypeName.isEmpty else {
            throw .invalid(
                "The following data type is not supported: \(dataTypeName) (Data type names are all lowercase.)")
        }
        characterCount = input.value.withUnsafeBytes { $0.count { $0 & 0xC0 != 0x80 } }
        guard !input.value.withUnsafeBytes(Self.containsParameterReference) else { throw .nestedParameter }
    }

    var setsExpiration: Bool { policies?.expiration != nil }

    /// Whether the value contains `{{ssm:` or `{{ssm-secure:`, optionally with spaces after the braces, and a later
    /// `}}`.
    static func containsParameterReference(_ value: UnsafeRawBufferPointer) -> Bool {
        var rest = value[...]
        while let brace = rest.firstIndex(of: UInt8(ascii: "{")) {
            rest = value[(brace + 1)...]
            guard rest.first == UInt8(ascii: "{") else { continue }
            let afterBraces = rest.dropFirst().drop { $0 == UInt8(ascii: " ") }
            guard afterBraces.starts(with: "ssm:".utf8) || afterBraces.starts(with: "ssm-secure:".utf8) else {
                continue
            }
            return zip(afterBraces, afterBraces.dropFirst()).contains {
                $0 == UInt8(ascii: "}") && $1 == UInt8(ascii: "}")
            }
        }
        return false
    }

    /// Computes the settings of the new version. Settings that the input omits keep their previous values.
    ///
    /// - Parameter previous: Nil if the parameter does not exist.
    func settings(after previous: ParameterSettings?, _ counts: ParameterCounts) throws(APIError) -> ParameterSettings {
        guard previous == nil || input.overwrites else { throw ParameterFailure.alreadyExists.apiError }
        guard let type = type ?? previous?.type else {
            throw .invalid("A parameter type is required when you create a parameter.")
        }
        guard input.keyID == nil || type == .secureString else { throw .keyWithoutSecureString }

        let hasPolicies = policies?.isEmpty == false
        var newTier = previous?.tier ?? .standard
        switch tier {
        case .fixed(.standard) where newTier == .advanced: throw .tierDowngrade
        case .fixed(let tier): newTier = tier
        case .intelligent:
            let isFull = previous == nil && counts.standard >= ParameterTier.standard.parametersMax
            if isFull || hasPolicies || characterCount > newTier.charactersMax { newTier = .advanced }
        case nil: break
        }
        guard characterCount <= newTier.charactersMax else { throw .valueTooLong(for: newTier) }
        guard newTier == .advanced || !hasPolicies else { throw .policiesInStandardTier }

        let pattern = input.allowedPattern ?? previous?.allowedPattern
        let settings = ParameterSettings(
            type: type, tier: newTier,
            keyID: type == .secureString ? input.keyID ?? previous?.keyID ?? ParameterSettings.defaultKeyID : nil,
            allowedPattern: pattern == "" ? nil : pattern, dataType: dataType ?? previous?.dataType ?? .text)
        if let requiredType: ParameterType = settings.dataType == .image
            ? .string : settings.dataType == .integration ? .secureString : nil, type != requiredType
        {
            throw .invalid("The data type \(settings.dataType.name) needs the parameter type \(requiredType.name).")
        }
        return settings
    }
}

extension ParameterSettings {
    var needsValueCheck: Bool { allowedPattern != nil || dataType != .text }

    /// Validates a value against the allowed pattern and the data type. Do not call it on an event loop, because
    /// ``JavaPattern/match(on:isList:)`` can take up to 200 ms.
    ///
    /// - Parameter previousList: The current value, if it is a list under the same pattern. Each item of a list must
    ///   match the pattern. If the current list has an item that does not, the new value is also accepted if it matches
    ///   as one string.
    func validate(_ value: SecretBytes, previousList: SecretBytes? = nil) throws(APIError) {
        if let allowedPattern {
            func verdict(on value: SecretBytes, isList: Bool) -> PatternVerdict {
                value.withUnsafeBytes { JavaPattern(allowedPattern)?.match(on: $0, isList: isList) } ?? .malformed
            }
            var result = verdict(on: value, isList: type == .stringList)
            if result == .differs, let previousList, verdict(on: previousList, isList: true) == .differs {
                result = verdict(on: value, isList: false)
            }
            switch result {
            case .matches: break
            case .malformed: throw .malformedPattern
            case .tooCostly: throw .costlyPattern
            case .differs:
                throw APIError(
                    .ssm("ParameterPatternMismatchException"),
                    "Parameter value, cannot be validated against allowedPattern: \(allowedPattern)")
            }
        }
        guard dataType.accepts(value, isList: type == .stringList) else {
            throw .invalid("The parameter value is not valid for the data type \(dataType.name).")
        }
    }
}
