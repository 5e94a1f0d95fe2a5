internal import API
internal import AWSClient
internal import Crypto
internal import JSON
internal import NIOCore
internal import Policies
internal import RotationClient
internal import Secrets
internal import State

/// Says how a database login would rotate where it is, for `conclave secret rotate` and the console alike. Changes
/// nothing, and returns no password. Every value that it reads for the caller, and every copy that it names, is authorized and audited as a read.
enum PlanRotation: Operation {
    static let name = "PlanRotation"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isAuditedAsRead = true
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let secretID: String
        /// A function to use as it is, in place of a planned one.
        let function: String?
        /// Whether the caller will rotate although that locks out holders, or the copies of an unchanged set-up.
        let isForced: Bool
        let endsPrevious: Bool
        let member: String?
        let administrator: String?
        /// `HOST[:PORT][/DATABASE]`.
        var host: String?
        var user: String?
        let engine: LoginEngine?
        let tls: TLSMode?
        /// Other addresses of the login's database, such as a pooler's.
        let sameDatabase: [String]
        let passwordSettings: [String: String]
        /// Secrets, parameters and members that have the password, but are not this login.
        let notCopies: [String]

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            function = members.optional("FunctionName", Shapes.rotationLambdaARN)
            isForced = members.flag("Force")
            endsPrevious = members.flag("EndPrevious")
            member = members.optional("Member", StringShape(1...512))
            administrator = members.optional("AdminSecretId", Shapes.secretID)
            host = members.optional("Host", StringShape(1...512))
            user = members.optional("User", StringShape(1...128))
            engine = members.optional("Engine", StringShape(oneOf: LoginEngine.allCases.map(\.rawValue)))
                .flatMap(LoginEngine.init(rawValue:))
            tls = members.optional("Tls", StringShape(oneOf: TLSMode.allCases.map(\.rawValue)))
                .flatMap(TLSMode.init(rawValue:))
            let addresses = StringListShape(count: 0...LoginSources.loginsMax, element: StringShape(1...1_024))
            sameDatabase = members.optional("SameDatabase", addresses) ?? []
            let settings = StringMapShape(
                key: StringShape(oneOf: PresentFunction.settingNames), value: StringShape(0...256))
            passwordSettings = members.optional("PasswordSettings", settings) ?? [:]
            let names = StringListShape(count: 0...CopySearchResult.listedCountMax, element: StringShape(1...2_048))
            // The function's variable has one name on each line.
            notCopies = (members.optional("NotCopies", names) ?? []).flatMap {
                $0.split(separator: "\n").map(String.init)
            }
        }

        /// Whether the caller says something about the login itself, rather than about how it rotates.
        var describesLogin: Bool {
            member != nil || host != nil || user != nil || engine != nil || !sameDatabase.isEmpty
        }
        var hasOptions: Bool {
            describesLogin || administrator != nil || tls != nil || !passwordSettings.isEmpty || !notCopies.isEmpty
        }
    }

    struct Output: OutputStructure {
        /// Nil if the named function rotates no application's database login. No value has then been read.
        let plan: RotationPlan?

        func write(to json: inout JSONWriter) {
            if let plan { plan.write(to: &json) } else { json.member("Status", RotationPlan.Status.unchanged.rawValue) }
        }
    }

    static func itemID(of input: Input) -> String? { input.secretID }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        try call.whenCurrent().flatMap { call throws(APIError) in
            // The operation needs no permission of its own, but an explicit deny holds.
            let (check, action) = (try call.services.authorizer.check(.any, call), Action("conclave:\(name)"))
            if try check.isDenied(action) { try check.require(action) }
            return .later(call.eventLoop.makeFutureWithTask { Output(plan: try await plan(input, call)) })
        }
    }

    private static func plan(_ input: Input, _ call: Call) async throws -> RotationPlan? {
        var secrets = ReadableSecrets(call)
        let named = try await secrets.perform { try loginFunction(named: input.function, $0) }
        guard input.function == nil || named != nil else { return nil }
        let value = try await secrets.require(input.secretID)
        let arn = value.stored.arn
        guard arn.account == call.account else {
            throw APIError(.invalidRequest, "The secret belongs to another account. Set its rotation up there.")
        }
        let situation = try await secrets.perform {
            try $0.read { try RotationSituation(of: arn, named: named, hasOptions: input.hasOptions, in: $0) }
        }
        let runners = try await call.services.state.component(RunnerRegistry.self).recentActivity(of: call.account)
        var planner = RotationPlanner(
            arn, value: value.bytes, input, situation: try situation.requireWritable(),
            hasRunner: !runners.sightings.isEmpty || !runners.isComplete, secrets: secrets)
        let plan = try await planner.plan()
        if input.isForced {
            try await call.eventLoop.submit {
                plan.holders?.auditForce(copies: plan.copies, unreadableCopyCount: plan.unreadableCopyCount, call)
            }.get()
        }
        return plan
    }

    /// Returns nil unless `name` is a built-in function for applications' database logins.
    private static func loginFunction(named name: String?, _ call: Call) throws(APIError) -> Reply<LambdaFunction?> {
        guard let arn = name.flatMap({ FunctionARN($0, of: call.account, in: call.services.scope) }) else {
            return .now(nil)
        }
        try call.services.authorizer.check(.function(arn), call).require(Action(Invoke.iamAction))
        return try call.read { store in
            try store.functions.function(arn).flatMap {
                BuiltInFunction(handler: $0.content.handler)?.takesLoginShape == true ? $0 : nil
            }
        }
    }
}
