import RotationClient
import Secrets
import SeededRandom
import State

@testable import Rotation

extension LogGenerator {
    func generateFunctions() throws {
        let propose = proposer(of: FunctionCommand.self)
        let key = FunctionKey(account: account, name: commonName())
        let code = codeID()
        try propose(90, .putCode(code, part: 0, bytes()))
        try propose(40, .dropUpload(code))
        let function = chance(90) ? storedFunction(key, code: maybe(code)) : nil
        try propose(
            90, .putFunction(name: key.name, expectedRevision: store.functions.function(key)?.revision, function))

        let call = InvocationKey(account: account, function: key.name, number: random.next())
        try propose(90, .invoke(function: key.name, number: call.number, payload: "{}", isSynchronous: chance(70)))
        try runInvocation(call, of: nil)
        try propose(70, .removeInvocation(call))
        for invocation in try store.functions.claimedInvocations(of: account) {
            try propose(70, .expireInvocation(invocation.key))
        }
        try propose(50, .resumeAllRotations)
    }

    func generateRotation() throws {
        let secret = try newOrExistingSecret()
        func propose(_ percent: Int, _ command: @autoclosure () throws -> RotationCommand) throws {
            if chance(percent) { try submit(.rotation(secret, command())) }
        }
        let function = functionARN(commonName(), in: store.scope.region)
        let rules = RotationRules(expression: "rate(4 hours)")
        try propose(50, .test(function: function, copy: newVersion(of: secret)))
        try propose(90, .rotate(function: function, rules, .later(copy: chance(20) ? newVersion(of: secret) : nil)))
        try runSteps(of: secret)
        now = now.adding(milliseconds: 5 * 3_600_000)
        try propose(70, .startIfDue(token: VersionID(uniqueName())))
        try propose(70, .rotate(function: function, maybe(rules), .now(token: VersionID(uniqueName()))))
        try runSteps(of: secret)
        if let current = try record(of: secret)?.version(labelled: .current) {
            try propose(80, .beginCheck(function: function, version: current.id))
        }
        try propose(80, .retry)
        try propose(60, .checkLogin)
        try runSteps(of: secret)
        now = now.adding(days: -2)
        try propose(90, .reschedule)
        now = now.adding(days: 2)
        if chance(40) {
            try submit(.deleteSecret(secret, .afterWindow(days: 7)))
            try propose(90, .restoreSecret)
        }
        try propose(50, .cancel)
        try propose(70, .abandon)
        if chance(60) { try generateSharedLogin() }
    }

    /// Only a built-in function of a shared login gets daily checks.
    private func generateSharedLogin() throws {
        let secret = try newOrExistingSecret()
        let key = FunctionKey(account: account, name: uniqueName())
        let stored = storedFunction(key, code: nil, handler: "conclave.valkey")
        try proposer(of: FunctionCommand.self)(100, .putFunction(name: key.name, expectedRevision: nil, stored))
        let function = functionARN(key.name, in: store.scope.region)
        try submit(.rotation(secret, .rotate(function: function, nil, .later(copy: nil))))
        try submit(.rotation(secret, .checkLoginIfDue))
        try runSteps(of: secret)
        guard let server = LoginServer("cache:6379") else { return }
        let login = BoundLogin(
            engine: .valkey, server: server, user: commonName(), tls: maybe(.verify), administrator: nil)
        try submit(.rotation(secret, .test(function: function, copy: newVersion(of: secret), login: login)))
        try runSteps(of: secret)
        try submit(.rotation(secret, .bindLogin(login, function: function)))
        let token = VersionID(uniqueName())
        try submit(.rotation(secret, .rotate(function: function, nil, .now(token: token, unlessInUse: true))))
        if chance(70) { try submit(.rotation(secret, .withdraw(token: token))) }
        let request = LoginEnding.Request(
            oldLogin: maybe(chance(70) ? .current : .ended), isForced: chance(30), leavers: [commonName()])
        try submit(.rotation(secret, .rotate(function: function, nil, .ending(request))))
        try submit(.rotation(secret, .startIfDue(token: VersionID(uniqueName()))))
        try runSteps(of: secret)
        if chance(30) { try submit(.rotation(secret, .abandon)) }
    }

    func codeID() -> CodeID { CodeID(deadline: now.adding(days: 1), nonce: random.next(), partCount: 1) }

    func functionARN(_ name: String, in region: String) -> String {
        "arn:aws:lambda:\(region):\(account):function:\(name)"
    }

    func storedFunction(_ key: FunctionKey, code: CodeID?, handler: String? = nil) -> StoredFunction {
        var function = LambdaFunction(FunctionARN(key, in: store.scope))
        function.revision = VersionID(uniqueName())
        function.code = code
        function.content.handler = handler ?? pick(["conclave.generated", "conclave.valkey", "own.handler"])
        return function.stored
    }

    /// Acts as the runner and the function for a secret's waiting steps.
    private func runSteps(of secret: SecretReference) throws {
        for _ in 0..<4 {
            guard let record = try record(of: secret),
                let invocation = try store.rotations.report(of: record).invocation,
                invocation.claim == nil, case .rotationStep(let step, _, let token, _) = invocation.purpose
            else { return }
            if step == .createSecret {
                let version = try newVersion(of: secret, id: token)
                try submit(.putSecretValue(PutSecretValue(secret: secret, version: version, stages: [.pending])))
            } else if step == .finishSecret {
                let current = record.version(labelled: .current)?.id
                try submit(
                    .updateSecretVersionStage(
                        .init(secret: secret, stage: .current, moveTo: token, removeFrom: current)))
            }
            try runInvocation(invocation.key, of: secret.name)
        }
    }

    private func runInvocation(_ key: InvocationKey, of secret: SecretName?) throws {
        let propose = proposer(of: FunctionCommand.self)
        let claim = InvocationClaim(nonce: random.next(), receiptID: uniqueName(), runnerName: commonName())
        let result = InvocationResult(isError: chance(35), text: pick(["timeout", "Login failed: 28P01"]))
        try propose(95, .claimInvocation(key, claim, until: now.adding(milliseconds: 60_000)))
        if secret != nil {
            var reported = result
            reported.sentReport = StepReport(parsing: result.text + " Note: a.", isError: result.isError)
            try propose(40, .completeInvocation(key, nonce: claim.nonce, secret: secret, reported))
        }
        try propose(90, .completeInvocation(key, nonce: claim.nonce, secret: secret, result))
    }
}
