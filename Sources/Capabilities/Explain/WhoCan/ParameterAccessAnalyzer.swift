internal import API
internal import CommandLine
internal import Identities
internal import KMS
internal import ParameterStore
internal import Policies
internal import SignIn
internal import State

/// Determines what principals may do to one parameter, based on their policies and its KMS keys. Reading means
/// getting the plaintext.
struct ParameterAccessAnalyzer: AccessAnalyzer {
    private static let getByPath = Action("ssm:GetParametersByPath")
    /// A Deny of any of these omits the parameter from a listing.
    private static let excludingActions = [getByPath, Action("ssm:GetParameter"), Action("ssm:GetParameters")]
    private static let recursiveKey = ConditionKey("ssm:Recursive")

    let arn: String
    let accountPrincipals: AccountPrincipals
    let onlyAccount: AccountID?
    let actions: [QueriedAction]
    let grantName: String
    private let id: ParameterID
    private let versionKeys: [ParameterVersionKey]
    /// Set for a parameter that is only planned.
    private let plannedTags: [Tag]?
    private var detailsByAction: [String: ResourceAccessDetails] = [:]
    /// The calls of GetParametersByPath that return the parameter, starting with its own folder.
    private var listings: [(path: String, name: ResourceName, isRecursive: Bool)] = []

    private var services: Services { accountPrincipals.services }
    var hasResourcePolicies: Bool { versionKeys.contains { $0.key != nil } }

    /// Returns the actions that read a parameter's value or change the parameter.
    static func allActions() throws -> [QueriedAction] {
        let service = Service.parameterStore
        return try service.operations.compactMap { operation in
            let action = try QueriedAction("\(service.name):\(operation.action)", on: "*", among: [service])
            return action.returnsValues || !operation.isReadOnly ? action : nil
        }
    }

    /// - Parameter principals: Those of the parameter's account, if the caller has them already.
    /// - Returns: Nil if the parameter no longer exists.
    init?(
        of id: ParameterID, for actions: [QueriedAction], _ services: Services, within onlyAccount: AccountID?,
        principals: AccountPrincipals? = nil
    ) throws {
        let versionKeys = try services.state.store.parameters.versionKeys(of: id)
        guard !versionKeys.isEmpty, let account = try services.identities.account(id.account) else { return nil }
        try self.init(
            id, versionKeys, tags: nil, for: actions, principals ?? AccountPrincipals(of: account, services),
            within: onlyAccount)
    }

    /// Analyzes the reading of one value, under `key`, of a parameter that need not exist.
    init(planned id: ParameterID, tags: [Tag], key: KeyID?, _ principals: AccountPrincipals) throws {
        try self.init(
            id, [ParameterVersionKey(planned: key, of: id, in: principals.services.scope)], tags: tags,
            for: Self.allActions().filter(\.returnsValues), principals, within: nil)
    }

    private init(
        _ id: ParameterID, _ versionKeys: [ParameterVersionKey], tags: [Tag]?, for actions: [QueriedAction],
        _ principals: AccountPrincipals, within onlyAccount: AccountID?
    ) throws {
        let (services, account) = (principals.services, principals.account)
        let explainers = services.state.components(of: (any ResourceExplainer).self)
        guard let explainer = explainers.first(where: { $0.service == Service.parameterStore.name }) else {
            throw CommandFailure("this node has no Parameter Store")
        }
        self.id = id
        self.versionKeys = versionKeys
        plannedTags = tags
        let path = id.name.path
        arn = id.arn(in: services.scope)
        grantName = "ssm:" + path
        accountPrincipals = principals
        self.onlyAccount = onlyAccount
        for action in actions {
            // For a listing, the explainer would describe a folder instead of the parameter.
            let described = action.returnsValues ? Action("ssm:GetParameter") : action.action
            detailsByAction[action.action.name] = try explainer.resource(named: arn, for: described, of: account)
            if let tags { detailsByAction[action.action.name]?.conditions = tags.condition(ofParameter:) }
        }
        self.actions = actions
        for folder in path.indices.reversed().filter({ path[$0] == "/" }).map({ String(path[...$0]) }) {
            // Policies can tell a path with its trailing slash from one without.
            let spellings = folder == "/" ? [folder] : [String(folder.dropLast()), folder]
            for isRecursive in listings.isEmpty ? [false, true] : [true] {
                for spelling in spellings {
                    let name = try explainer.resource(named: spelling, for: Self.getByPath, of: account).name
                    listings.append((spelling, name, isRecursive))
                }
            }
        }
    }

    func notes() throws -> [String] {
        var notes: Set<String> = []
        if accountPrincipals.account.identities.isDisabled {
            notes.insert(
                "The account \(accountPrincipals.account.basis.account) is disabled, so nobody of it can call.")
        }
        if versionKeys.contains(where: \.isWithheld) { notes.insert(KeyAccessEvaluator.withheldReason) }
        for name in versionKeys.compactMap(\.key).map(KeyName.key) {
            let key = try services.keys.key(name)
            let failure: KeyFailure? = if let key { key.failure } else { name.notFound(in: services.scope) }
            guard let failure, key.map(mayRevealKey) ?? true else { continue }
            notes.insert("Nobody can use a KMS key of the parameter: \(failure)")
        }
        return notes.sorted()
    }

    /// A parameter has no policy, so only its own account reaches it. A key may name single sessions.
    func namedPrincipals() throws -> [AnalyzedPrincipal.Name] {
        let keys = try versionKeys.compactMap(\.key).compactMap { try services.keys.key(.key($0)) }
        return try principals(namedBy: keys).compactMap(accountPrincipals.name).filter { $0.kind == .session }
    }

    func reasons(for action: QueriedAction, of principal: AnalyzedPrincipal) throws -> AccessReasons? {
        guard let details = detailsByAction[action.action.name] else { return nil }
        let isListing = action.action == Self.getByPath
        guard var allReasons = policyReasons(for: action.action, on: details, of: principal),
            let keyReasons = try action.returnsValues
                ? decryptionReasons(details, onlyCurrent: isListing, of: principal)
                : encryptionReasons(details, of: principal)
        else { return nil }
        allReasons.add(principal.crossAccountCondition)
        allReasons.add(keyReasons)
        return allReasons
    }

    // MARK: Policies

    private func policyReasons(for action: Action, on details: ResourceAccessDetails, of principal: AnalyzedPrincipal)
        -> AccessReasons?
    {
        action == Self.getByPath
            ? listingReasons(details, of: principal)
            : reasons(evaluate(action, on: details, by: principal), of: principal)
    }

    private func evaluate(
        _ action: Action, on details: ResourceAccessDetails, isRecursive: Bool? = nil, by principal: AnalyzedPrincipal
    ) -> [ConditionalAccess] {
        requests(for: action, on: details, isRecursive: isRecursive, by: principal).map { $0.evaluate() }
    }

    /// Returns the requests that must all be allowed: for this region, and for a standby replica's primary.
    private func requests(
        for action: Action, on details: ResourceAccessDetails, isRecursive: Bool? = nil, by principal: AnalyzedPrincipal
    ) -> [AnalyzedRequest] {
        let attributes = RequestAttributes(call: principal, permissions: principal.permissions, resource: nil) { key in
            if key == .known(.resourceAccount) { return .text(details.name.account) }
            return key == Self.recursiveKey ? isRecursive.map { .flag($0) } : details.conditions(key)
        }
        func isSetByCaller(_ key: ConditionKey) -> Bool {
            switch key {
            case .requestTag, .known(.tagKeys): action.name.contains("Tags")
            default:
                action.name == "ssm:PutParameter" && key != Self.recursiveKey
                    && details.requestConditionKeys.contains(key)
            }
        }
        let regions: [String?] = details.primaryRegion.map { [nil, $0] } ?? [nil]
        return regions.map { region in
            let name = region.map(details.name.inRegion) ?? details.name
            return AnalyzedRequest(
                action, on: name, policy: nil, by: principal, isSetByCaller: isSetByCaller,
                context: attributes.inRegion(region).value)
        }
    }

    private func reasons(_ evaluations: [ConditionalAccess], of principal: AnalyzedPrincipal) -> AccessReasons? {
        guard evaluations.allSatisfy(\.isPossible) else { return nil }
        return evaluations.reduce(into: AccessReasons()) { $0.add(principal.reasons($1, resourcePolicy: "")) }
    }

    /// Returns the reasons for the listing with the fewest conditions.
    private func listingReasons(_ details: ResourceAccessDetails, of principal: AnalyzedPrincipal) -> AccessReasons? {
        var best: AccessReasons?
        for (index, listing) in listings.enumerated() where best?.requiredConditions.isEmpty != true {
            var folder = ResourceAccessDetails(name: listing.name, arn: listing.name.text, requestConditionKeys: [])
            folder.primaryRegion = details.primaryRegion
            var evaluations = evaluate(Self.getByPath, on: folder, isRecursive: listing.isRecursive, by: principal)
            guard evaluations.allSatisfy(\.isPossible) else { continue }
            let exclusions = Self.excludingActions.flatMap {
                evaluate($0, on: details, isRecursive: listing.isRecursive, by: principal)
            }
            for denial in exclusions.flatMap(\.denials)
            where !evaluations[0].denials.contains(where: { $0.conditions == denial.conditions }) {
                evaluations[0].denials.append(denial)
            }
            guard !exclusions.contains(where: \.isAlwaysDenied), var reasons = reasons(evaluations, of: principal)
            else { continue }
            if index > 0 {
                reasons.requiredConditions.append(
                    "the call lists a path such as \(listing.path)" + (listing.isRecursive ? " recursively" : ""))
            }
            if reasons.requiredConditions.count < best?.requiredConditions.count ?? .max { best = reasons }
        }
        return best
    }

    // MARK: KMS keys

    private func use(_ context: EncryptionContext, alias: String? = nil) -> KeyUse {
        KeyUse(through: KeyUse.ViaService("ssm", in: services.scope.region) { context }, alias: alias)
    }

    private func decryptionReasons(_ details: ResourceAccessDetails, onlyCurrent: Bool, of principal: AnalyzedPrincipal)
        throws -> AccessReasons?
    {
        for (index, version) in versionKeys.enumerated() where !version.isWithheld && (index == 0 || !onlyCurrent) {
            let olderVersion = "the call asks for a version under another KMS key, such as \(version.version)"
            let conditions = index == 0 ? [] : [olderVersion]
            guard let id = version.key else { return AccessReasons(requiredConditions: conditions) }
            guard let key = try services.keys.key(.key(id)) else { continue }
            for isDirect in [false, true] {
                var use = isDirect ? KeyUse(context: version.context) : use(version.context)
                use.primaryKeys = try services.primaryKeys(
                    matching: key, in: details.primaryRegion, named: version.keyName)
                guard var reasons = try reasons(for: [.decrypt], on: key, use, of: principal) else { continue }
                reasons.requiredConditions += conditions
                if isDirect { reasons.requiredConditions.append("the caller passes the ciphertext to kms:Decrypt") }
                return reasons
            }
        }
        return nil
    }

    private func encryptionReasons(_ details: ResourceAccessDetails, of principal: AnalyzedPrincipal) throws
        -> AccessReasons?
    {
        guard let required = details.encryptionKey else { return AccessReasons() }
        let name = try KeyName(required.name, for: accountPrincipals.account.basis.account, in: services.scope)
        let use = use(EncryptionContext(required.encryptionContext), alias: name.aliasName)
        if let key = try services.keys.key(name),
            let reasons = try reasons(for: [required.action], on: key, use, of: principal)
        {
            return reasons
        }
        var unprotected = details
        unprotected.conditions = { $0 == .known(.removesProtection) ? .flag(true) : details.conditions($0) }
        var reasons = reasons(evaluate(Action("ssm:PutParameter"), on: unprotected, by: principal), of: principal)
        reasons?.requiredConditions.append("the call changes the parameter's KMS key or type")
        return reasons
    }
}

extension ParameterAccessAnalyzer: ValueAccessAnalyzer {
    private var reads: [(action: Action, details: ResourceAccessDetails)] {
        actions.filter(\.returnsValues).compactMap { read in detailsByAction[read.action.name].map { (read.action, $0) }
        }
    }

    var hasCustomerKey: Bool { hasResourcePolicies }

    /// A Deny on any folder above the parameter may matter too.
    func mayDenyReading(by principal: AnalyzedPrincipal) -> Bool { principal.permissions.policies.hasDeny }

    func allowsReading(by principal: AnalyzedPrincipal) -> Bool {
        reads.contains { policyReasons(for: $0.action, on: $0.details, of: principal) != nil }
    }

    func readDenials(of principal: AnalyzedPrincipal) -> [AnalyzedRequest.Denial] {
        reads.flatMap { requests(for: $0.action, on: $0.details, by: principal) }.flatMap { $0.denials() }
    }

    func decryptionReasons(of principal: AnalyzedPrincipal) throws -> AccessReasons? {
        try reads.first.flatMap { try decryptionReasons($0.details, onlyCurrent: true, of: principal) }
    }

    func item(named name: String, withSameTags: Bool) throws -> ParameterAccessAnalyzer {
        let other = ParameterID(account: id.account, name: String(name.dropFirst("ssm:".count)), in: services.scope)
        return try ParameterAccessAnalyzer(
            planned: other ?? id, tags: withSameTags ? plannedTags ?? [] : [], key: nil, accountPrincipals)
    }
}
