internal import API
internal import Access
internal import Encodings
internal import Policies
internal import State

/// A parameter as a request names it: by name or ARN, optionally followed by `:VERSION` or `:LABEL`.
struct RequestedParameter: Sendable {
    /// The forms of reference that an operation accepts.
    enum Form {
        case name
        case nameOrARN
        case withSelector
    }

    let name: ParameterName
    /// The name as the caller spelled it.
    let requestedName: String
    /// The version or label, without the colon.
    let selector: String?
    private let arn: ARN?

    init(_ input: String, _ form: Form) throws(APIError) {
        var text = input.trimmingSpaces
        var selector: String?
        arn = form != .name && text.utf8.starts(with: "arn:".utf8) ? ARN(text) : nil
        if let arn {
            guard arn.service == "ssm" else { throw .invalid("Incorrect service in: \(text)") }
            guard arn.resource.hasPrefix("parameter/") else {
                throw .invalid("Incorrect resource type \(arn.resourcePath[0]) in: \(text)")
            }
            text = String(arn.resource.dropFirst("parameter".count))
        }
        if form == .withSelector, text.utf8.contains(UInt8(ascii: ":")) {
            let fields = text.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
            guard fields.count == 2, !fields[1].isEmpty else { throw .malformedSelector }
            text = String(Substring(fields[0]))
            selector = String(Substring(fields[1]))
        }
        guard let name = try? ParameterName(text), !name.begins(with: "ssm") else { throw .malformedName }
        self.name = name
        requestedName = arn == nil ? text : name.displayName
        self.selector = selector
    }

    /// - Throws: If the ARN names another region or account. Parameters cannot be shared.
    func id(_ call: Call) throws(APIError) -> ParameterID {
        guard let arn else { return ParameterID(account: call.account, name: name) }
        guard arn.partition == call.services.scope.partition else { throw .invalid("Incorrect partition in: \(arn)") }
        guard arn.region == call.services.scope.region || arn.region == call.failover?.region.name else {
            throw .invalid("Incorrect region in: \(arn)")
        }
        guard let account = AccountID(arn.account) else { throw .invalid("Incorrect account in: \(arn)") }
        guard account == call.account else {
            let refusal = Decision.implicitlyDenied(lacking: .resource).refusal(
                of: Action(call.endpoint.action), to: call.principal.arn, on: arn.description)
            throw APIError(.accessDenied, refusal)
        }
        return ParameterID(account: account, name: name)
    }

    /// Resolves the selector to a version number.
    func version(in record: ParameterRecord) throws(APIError) -> Int64 {
        guard let selector else { return record.currentVersion.number }
        guard selector.utf8.allSatisfy(Self.digits.contains) else {
            guard let version = record.version(labelled: selector) else {
                throw .labelNotFound(selector, of: name.displayName)
            }
            return version
        }
        guard let version = Int64(selector), record.retainedVersions.contains(version) else {
            throw .versionNotFound(selector, of: name.displayName)
        }
        return version
    }

    static let digits = ASCIICharacterSet(ASCIICharacterSet.digits)
}

extension ParameterID {
    static let arnCharactersMax = 1_011
    static let levelsMax = 16

    /// Validates the name of a parameter that PutParameter is to create.
    init(new input: String, _ call: Call) throws(APIError) {
        let text = input.trimmingSpaces
        do throws(ParameterName.ParseError) { self.init(account: call.account, name: try ParameterName(text)) } catch {
            switch error {
            case .malformed: throw .malformedName
            case .notQualified: throw .invalid("Parameter name must be a fully qualified name.")
            case .endsWithSlash: throw .invalid("Parameter name must not end with slash.")
            }
        }
        if name.begins(with: "aws") || name.begins(with: "ssm") {
            guard name.levelCount > 1 || name.path.lowercased() == "/ssm" else {
                throw .invalid("Parameter name: can't be prefixed with \"aws\" or \"ssm\" (case-insensitive).")
            }
            throw name.begins(with: "ssm") ? .malformedName : .reservedName(name)
        }
        guard name.levelCount <= Self.levelsMax else {
            throw APIError(.ssm("HierarchyLevelLimitExceededException"), "Depth of the tree cannot exceed 15")
        }
        // Only a name longer than half the limit can make the ARN too long, so shorter names skip building it.
        if name.path.utf8.count > Self.arnCharactersMax / 2, case let arn = arn(in: call.services.scope),
            arn.utf8.count > Self.arnCharactersMax
        {
            throw APIError(
                .accessDenied,
                "User: \(call.principal.arn) is not authorized to perform: ssm:PutParameter on resource: \(arn)")
        }
    }

    /// Parses the name or ARN in a watch request. Returns nil if it cannot be a parameter of the caller's account.
    init?(watched text: String, _ call: Call) {
        guard let id = try? RequestedParameter(text, .nameOrARN).id(call), !id.name.begins(with: "aws") else {
            return nil
        }
        self = id
    }
}

extension String {
    var trimmingSpaces: String {
        let space = UInt8(ascii: " ")
        guard utf8.first == space || utf8.last == space else { return self }
        return String(decoding: utf8.drop { $0 == space }.reversed().drop { $0 == space }.reversed(), as: UTF8.self)
    }
}
