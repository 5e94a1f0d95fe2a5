internal import API
internal import Crypto
internal import NIOCore
internal import Policies
internal import RotationClient
internal import Secrets
internal import State

/// Says how a database login would rotate where it is, for `conclave secret rotate` and the console alike. Changes
/// nothing, and returns no password. Every value that it looks at is authorized and audited as GetSecretValue.
enum PlanRotation: Operation {
    static let name = "PlanRotation"
    static let cost = CostClass.query
    static let isReadOnly = true
    static let isAuditedAsRead = true
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let secretID: String
        let member: String?
        let administrator: String?
        /// `HOST[:PORT][/DATABASE]`.
        let host: String?
        let user: String?
        let engine: LoginEngine?
        let tls: TLSMode?
        let passwordSettings: [String: String]
        let allowsCopies: Bool

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            member = members.optional("Member", StringShape(1...512))
            administrator = members.optional("AdminSecretId", Shapes.secretID)
            host = members.optional("Host", StringShape(1...512))
            user = members.optional("User", StringShape(1...128))
            engine = members.optional("Engine", StringShape(oneOf: LoginEngine.allCases.map(\.rawValue)))
                .flatMap(LoginEngine.init(rawValue:))
            tls = members.optional("Tls", StringShape(oneOf: TLSMode.allCases.map(\.rawValue)))
                .flatMap(TLSMode.init(rawValue:))
            let settings = StringMapShape(
                key: StringShape(oneOf: PresentFunction.settingNames), value: StringShape(0...256))
            passwordSettings = members.optional("PasswordSettings", settings) ?? [:]
            allowsCopies = members.flag("AllowCopies")
        }

        /// Whether the caller says something about the login itself, rather than about how it rotates.
        var describesLogin: Bool { member != nil || host != nil || user != nil || engine != nil }
        var hasOptions: Bool { describesLogin || administrator != nil || tls != nil || !passwordSettings.isEmpty }
    }

    static func itemID(of input: Input) -> String? { input.secretID }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<RotationPlan> {
        try call.whenCurrent().flatMap { call throws(APIError) in
            // The operation needs no permission of its own, but an explicit deny holds.
            let (check, action) = (try call.services.authorizer.check(.any, call), Action("conclave:\(name)"))
            if try check.isDenied(action) { try check.require(action) }
            return .later(call.eventLoop.makeFutureWithTask { try await plan(input, call) })
        }
    }

    private static func plan(_ input: Input, _ call: Call) async throws -> RotationPlan {
        var secrets = ReadableSecrets(call)
        let value = try await secrets.require(input.secretID)
        let arn = value.stored.arn
        guard arn.account == call.account else {
            throw APIError(.invalidRequest, "The secret belongs to another account. Set its rotation up there.")
        }
        let situation = try await secrets.perform { try $0.read { try RotationSituation(of: arn, in: $0) } }
        let runners = try await call.services.state.component(RunnerRegistry.self).recentActivity(of: call.account)
        var planner = RotationPlanner(
            arn, value: value.bytes, input, situation: try situation.requireWritable(),
            hasRunner: !runners.sightings.isEmpty, secrets: secrets)
        return try await planner.plan()
    }
}
