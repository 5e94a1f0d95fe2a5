internal import AWSClient
internal import FoundationEssentials
internal import JSON
internal import Logging
internal import Processes
internal import Synchronization

/// Claims invocations up to the concurrency limit, runs them, and reports their outcomes.
struct RunnerLoop: Sendable {
    private static let batchMax = 32
    /// The long-poll duration. It is short because shutdown waits for the poll: an abandoned poll could still claim
    /// invocations that nobody would run.
    private static let waitSeconds: Int64 = 1
    /// Timeout for reporting an invocation that was interrupted by shutdown.
    private static let finalReportTimeout = Swift.Duration.seconds(5)

    let cluster: RunnerClient
    let functions: FunctionDispatcher
    /// The functions to run; empty means all.
    let functionNames: [String]
    let concurrency: Int
    let events: ProcessEvents
    let logger: Logger

    /// - Parameter grace: How long invocations may keep running after shutdown is requested.
    func run(grace: Swift.Duration) async {
        logger.notice("running functions", metadata: ["concurrency": "\(concurrency)"])
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await serve() }
            group.addTask {
                for await event in events.events where event == .stop { break }
                logger.notice("stopping")
                try? await Task.sleep(for: grace)
            }
            await group.next()
            group.cancelAll()
        }
        logger.notice("stopped")
    }

    /// Counts finished tasks, which a task group does not expose.
    private final class CompletionCounter: Sendable {
        let done = Atomic(0)
    }

    private func serve() async {
        let counter = CompletionCounter()
        await withTaskGroup(of: Void.self) { group in
            var started = 0
            var collected = 0
            while !events.isStopping {
                if started - collected >= concurrency || collected < counter.done.load(ordering: .relaxed) {
                    await group.next()
                    collected += 1
                    continue
                }
                for invocation in await receive(atMost: min(concurrency - (started - collected), Self.batchMax)) {
                    started += 1
                    group.addTask {
                        await perform(invocation)
                        counter.done.add(1, ordering: .relaxed)
                    }
                }
            }
        }
    }

    /// Retries with the same receipt ID until it gets a response, so that invocations claimed by a lost response are
    /// delivered again.
    private func receive(atMost count: Int) async -> [ClaimedInvocation] {
        let receipt = UUID().uuidString.lowercased()
        var failures = 0
        var lastWarning: ContinuousClock.Instant?
        while !events.isStopping {
            do throws(ClientFailure) {
                let invocations = try await poll(count, receipt)
                if failures > 0 {
                    logger.notice("the cluster answers again", metadata: ["node": "\(cluster.endpoint.url)"])
                }
                return invocations
            } catch {
                if !Task.isCancelled, lastWarning.map({ ContinuousClock.now - $0 > .seconds(30) }) ?? true {
                    logger.warning("cannot fetch invocations", metadata: ["reason": "\(error)"])
                    lastWarning = .now
                }
                failures += 1
                try? await Task.sleep(for: cluster.backoff(after: failures))
            }
        }
        return []
    }

    private func poll(_ count: Int, _ receipt: String) async throws(ClientFailure) -> [ClaimedInvocation] {
        let answer = try await cluster.callOnce("ReceiveInvocations") { json in
            json.member("ReceiptId", receipt)
            json.member("MaxResults", Int64(count))
            json.member("WaitSeconds", Self.waitSeconds)
            json.member("Runner", cluster.settings.sessionName)
            if !functionNames.isEmpty { json.member("Functions", value: .array(functionNames.map(JSONValue.string))) }
        }
        guard answer.status == 200, case .array(let listed)? = answer.members?["Invocations"] else {
            throw ClientFailure(status: answer.status, code: answer.code, message: answer.message)
        }
        let invocations = listed.compactMap(ClaimedInvocation.init)
        if invocations.count < listed.count {
            logger.error("the cluster gives invocations that this version cannot read")
        }
        return invocations
    }

    private func perform(_ invocation: ClaimedInvocation) async {
        let start = ContinuousClock.now
        let outcome = await functions.run(invocation)
        log(outcome, of: invocation, after: ContinuousClock.now - start)
        var problem = await report(outcome, of: invocation, until: invocation.claimDeadline)
        if problem != nil, Task.isCancelled {
            // Retry in a task that shutdown has not cancelled, so that the cluster can reschedule the invocation before
            // the claim expires.
            problem = await Task { await report(outcome, of: invocation, until: .now + Self.finalReportTimeout) }.value
        }
        if let problem {
            logger.warning(
                "cannot report an invocation", metadata: ["invocation": "\(invocation.id)", "reason": "\(problem)"])
        }
    }

    private func log(_ outcome: FunctionOutcome, of invocation: ClaimedInvocation, after time: Swift.Duration) {
        var fields: Logger.Metadata = [
            "function": "\(invocation.name)", "invocation": "\(invocation.id)", "ms": "\(Int(time / .milliseconds(1)))",
        ]
        fields["secret"] = invocation.rotatedSecretARN.map { "\($0)" }
        fields["step"] = invocation.rotationStep.map { "\($0)" }
        guard outcome.isError else { return logger.info("an invocation succeeded", metadata: fields) }
        // Log nothing from an error reported by the function, not even its type, since the function controls both.
        let elsewhere = invocation.rotatedSecretARN == nil ? "its caller gets it" : "'conclave rotation show' has it"
        let reason =
            outcome.failure.map { "\($0.type): \($0.message)" } ?? "the function has reported an error; \(elsewhere)"
        fields["reason"] = "\(reason)"
        logger.warning("an invocation failed", metadata: fields)
    }

    /// - Returns: The reason if reporting failed; otherwise nil.
    private func report(
        _ outcome: FunctionOutcome, of invocation: ClaimedInvocation, until deadline: ContinuousClock.Instant
    ) async -> String? {
        do {
            let answer = try await withDeadline(deadline, orThrow: ClientFailure("no node answered in time")) {
                try await cluster.call("CompleteInvocation") { json in
                    json.member("Id", invocation.id)
                    json.member("IsError", outcome.isError)
                    json.member("Payload", outcome.payload)
                    if !outcome.log.isEmpty { json.member("Log", outcome.log) }
                }
            }
            // Return only the error code, since the message may quote the payload.
            return answer.status == 200 ? nil : answer.code ?? "status \(answer.status)"
        } catch { return "\(error)" }
    }
}
