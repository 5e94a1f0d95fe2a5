internal import API
internal import CPCRE2
internal import Crypto
internal import State

/// The rules of PutParameter that need no key: first those of the input alone, then those that depend on the parameter as it is.
struct PutRequest: Sendable {
    enum Tier: Equatable {
        case fixed(ParameterTier)
        /// Standard, unless the size, a policy or the number of parameters needs more.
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
        (self.input, self.id) = (input, id)
        type = ParameterType.allCases.first { $0.name == input.type }
        tier = input.tier.map { name in ParameterTier.allCases.first { $0.name == name }.map(Tier.fixed) ?? .intelligent }
        guard input.keyID == nil || type ?? .secureString == .secureString else { throw .keyWithoutSecureString }
        guard input.tags.isEmpty || !input.overwrites else { throw .tagsWithOverwrite }
        tags = try input.tags.checked()
        policies = try input.policies.map { text throws(APIError) in try ParameterPolicy.list(text, now: now) }

        let dataTypeName = input.dataType ?? ""
        dataType = dataTypeName.isEmpty ? nil : DataType.allCases.first { $0.name == dataTypeName }
        guard dataType != nil || dataTypeName.isEmpty else {
            throw .invalid("The following data type is not supported: \(dataTypeName) (Data type names are all lowercase.)")
        }
        characterCount = input.value.withUnsafeBytes { $0.count { $0 & 0xC0 != 0x80 } }
        guard !input.value.withUnsafeBytes(Self.nestsParameter) else { throw .nestedParameter }
    }

    var setsExpiration: Bool { policies?.contains { if case .expiration = $0.rule { true } else { false } } ?? false }

    /// Whether it has `{{ssm:` or `{{ssm-secure:`, perhaps with blanks behind the braces, and later `}}`.
    static func nestsParameter(_ value: UnsafeRawBufferPointer) -> Bool {
        var rest = value[...]
        while let brace = rest.firstIndex(of: UInt8(ascii: "{")) {
            rest = value[(brace + 1)...]
            guard rest.first == UInt8(ascii: "{") else { continue }
            let inside = rest.dropFirst().drop { $0 == UInt8(ascii: " ") }
            guard inside.starts(with: "ssm:".utf8) || inside.starts(with: "ssm-secure:".utf8) else { continue }
            return zip(inside, inside.dropFirst()).contains { $0 == UInt8(ascii: "}") && $1 == UInt8(ascii: "}") }
        }
        return false
    }

    /// The settings of the new version. What the input leaves out stays.
    ///
    /// - Parameter former: Nil if there is no such parameter.
    func settings(after former: ParameterSettings?, _ counts: ParameterCounts) throws(APIError) -> ParameterSettings {
        guard former == nil || input.overwrites else { throw ParameterFailure.alreadyExists.apiError }
        guard let type = type ?? former?.type else { throw .invalid("A parameter type is required when you create a parameter.") }
        guard input.keyID == nil || type == .secureString else { throw .keyWithoutSecureString }

        let hasPolicies = policies?.isEmpty == false
        var chosen = former?.tier ?? .standard
        switch tier {
        case .fixed(.standard) where chosen == .advanced: throw .downgrade
        case .fixed(let tier): chosen = tier
        case .intelligent:
            let isFull = former == nil && counts.standard >= ParameterTier.standard.parametersMax
            if isFull || hasPolicies || characterCount > chosen.charactersMax { chosen = .advanced }
        case nil: break
        }
        guard characterCount <= chosen.charactersMax else { throw .tooLong(for: chosen) }
        guard chosen == .advanced || !hasPolicies else { throw .policiesInStandardTier }

        let pattern = input.allowedPattern ?? former?.allowedPattern
        let settings = ParameterSettings(
            type: type, tier: chosen, keyID: type == .secureString ? input.keyID ?? former?.keyID ?? ParameterSettings.defaultKeyID : nil,
            allowedPattern: pattern == "" ? nil : pattern, dataType: dataType ?? former?.dataType ?? .text)
        if let needed: ParameterType = settings.dataType == .image ? .string : settings.dataType == .integration ? .secureString : nil, type != needed
        {
            throw .invalid("The data type \(settings.dataType.name) needs the parameter type \(needed.name).")
        }
        return settings
    }
}

extension ParameterSettings {
    var checksValue: Bool { allowedPattern != nil || dataType != .text }

    /// Not on an event loop: see ``JavaPattern/verdict(on:isList:)``.
    ///
    /// - Parameter formerList: The present value, if it is a list under the same pattern. Release 0.9.0 matched a list as a whole. One that it
    ///   stored with items that do not match is still checked in that way, until a value is written whose items do.
    func check(_ value: SecretBytes, formerList: SecretBytes? = nil) throws(APIError) {
        if let allowedPattern {
            func verdict(on value: SecretBytes, isList: Bool) -> PatternVerdict {
                value.withUnsafeBytes { JavaPattern(allowedPattern)?.verdict(on: $0, isList: isList) } ?? .malformed
            }
            var result = verdict(on: value, isList: type == .stringList)
            if result == .differs, let formerList, verdict(on: formerList, isList: true) == .differs { result = verdict(on: value, isList: false) }
            switch result {
            case .matches: break
            case .malformed: throw .malformedPattern
            case .tooCostly: throw .costlyPattern
            case .differs:
                throw APIError(
                    .ssm("ParameterPatternMismatchException"), "Parameter value, cannot be validated against allowedPattern: \(allowedPattern)")
            }
        }
        guard dataType.admits(value, isList: type == .stringList) else {
            throw .invalid("The parameter value is not valid for the data type \(dataType.name).")
        }
    }
}
