internal import AWSClient
internal import FoundationEssentials
internal import HTTPClient
internal import JSON
internal import Logging
internal import Processes
internal import RotationClient
internal import Synchronization

/// Claims invocations up to the concurrency limit, runs them, and reports their outcomes.
struct RunnerLoop: Sendable {
    private static let batchMax = 32
    /// The long-poll duration. It is short because shutdown waits for the poll: an abandoned poll could still claim
    /// invocations that nobody would run.
    private static let longPollSeconds: Int64 = 1
    /// Timeout for reporting an invocation that was interrupted by shutdown.
    private static let finalReportTimeout = Swift.Duration.seconds(5)

    let cluster: APIClient
    let dispatcher: FunctionDispatcher
    /// The functions to run; empty means all.
    let functionNames: [String]
    let concurrency: Int
    let events: ProcessEvents
    let systemd: SystemdNotifier
    let logger: Logger

    /// - Parameter gracePeriod: How long invocations may keep running after shutdown is requested.
    func run(gracePeriod: Swift.Duration) async {
        logger.notice("running functions", metadata: ["concurrency": "\(concurrency)"])
        // Readiness does not wait for the cluster, whose outage must not block this machine's boot.
        systemd.report("connecting to the cluster", isReady: true)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await serve() }
            group.addTask {
                for await event in events.events where event == .stop { break }
                logger.notice("stopping")
                try? await Task.sleep(for: gracePeriod)
            }
            await group.next()
            group.cancelAll()
        }
        logger.notice("stopped")
    }

    /// Counts finished tasks, which a task group does not expose.
    private final class CompletionCounter: Sendable {
        let finishedCount = Atomic(0)
    }

    private func serve() async {
        let counter = CompletionCounter()
        await withTaskGroup(of: Void.self) { group in
            var startedCount = 0
            var collectedCount = 0
            while !events.isStopping {
                if startedCount - collectedCount >= concurrency
                    || collectedCount < counter.finishedCount.load(ordering: .relaxed)
                {
                    await group.next()
                    collectedCount += 1
                    continue
                }
                for invocation in await claimInvocations(
                    atMost: min(concurrency - (startedCount - collectedCount), Self.batchMax))
                {
                    startedCount += 1
                    group.addTask {
                        await perform(invocation)
                        counter.finishedCount.add(1, ordering: .relaxed)
                    }
                }
            }
        }
    }

    /// Retries with the same receipt ID until it gets a response, so that invocations claimed by a lost response are
    /// delivered again.
    private func claimInvocations(atMost count: Int) async -> [ClaimedInvocation] {
        let receiptID = UUID().uuidString.lowercased()
        var failureCount = 0
        var lastWarning: ContinuousClock.Instant?
        while !events.isStopping {
            do throws(ClientFailure) {
                let invocations = try await poll(count, receiptID)
                systemd.report("running functions", isReady: true)
                if failureCount > 0 {
                    logger.notice(
                        "the cluster answers again",
                        metadata: ["node": "\(cluster.currentEndpoint(for: "conclave").url)"])
                }
                return invocations
            } catch {
                if !Task.isCancelled, lastWarning.map({ ContinuousClock.now - $0 > .seconds(30) }) ?? true {
                    logger.warning("cannot fetch invocations", metadata: ["reason": "\(error)"])
                    lastWarning = .now
                }
                systemd.report("cannot fetch invocations; see the log", isReady: true)
                failureCount += 1
                try? await Task.sleep(for: cluster.retryPolicy.delay(afterRound: failureCount))
            }
        }
        return []
    }

    private func poll(_ count: Int, _ receiptID: String) async throws(ClientFailure) -> [ClaimedInvocation] {
        var cluster = cluster
        cluster.retryPolicy = .once
        let answer = try await cluster.call("ReceiveInvocations", of: "Conclave", isIdempotent: true) { json in
            json.member("ReceiptId", receiptID)
            json.member("MaxResults", Int64(count))
            json.member("WaitSeconds", Self.longPollSeconds)
            // Nodes of release 0.13.0 read both flags, and later ones only the second.
            json.member("SupportsRevisions", true)
            json.member("SupportsLoginShapes", true)
            json.member("SupportsFollowers", true)
            json.member("Runner", cluster.settings.sessionName)
            if !functionNames.isEmpty { json.member("Functions", value: .array(functionNames.map(JSONValue.string))) }
        }
        guard answer.status == 200, case .array(let entries)? = answer.json?["Invocations"] else {
            // The key may be replaced by one that has the permission.
            await cluster.close()
            throw ClientFailure(status: answer.status, code: answer.code, message: answer.message)
        }
        let invocations = entries.compactMap(ClaimedInvocation.init)
        if invocations.count < entries.count {
            logger.error("the cluster gives invocations that this version cannot read")
        }
        return invocations
    }

    private func perform(_ invocation: ClaimedInvocation) async {
        let start = ContinuousClock.now
        let outcome = await dispatcher.run(invocation)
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
            "function": "\(invocation.functionName)", "invocation": "\(invocation.id)",
            "ms": "\(Int(time / .milliseconds(1)))",
        ]
        fields["secret"] = invocation.rotatedSecretARN.map { "\($0)" }
        fields["step"] = invocation.rotationStep.map { "\($0)" }
        guard outcome.isError else { return logger.info("an invocation succeeded", metadata: fields) }
        // Log nothing from an error reported by the function, not even its type, since the function controls both.
        let errorLocation =
            invocation.rotatedSecretARN == nil ? "its caller gets it" : "'conclave rotation show' has it"
        let reason =
            outcome.failure.map { "\($0.type): \($0.message)" }
            ?? "the function has reported an error; \(errorLocation)"
        fields["reason"] = "\(reason)"
        logger.warning("an invocation failed", metadata: fields)
    }

    /// - Returns: The reason if reporting failed; otherwise nil.
    private func report(
        _ outcome: FunctionOutcome, of invocation: ClaimedInvocation, until deadline: ContinuousClock.Instant
    ) async -> String? {
        do {
            let answer = try await withDeadline(deadline, orThrow: ClientFailure("no node answered in time")) {
                try await cluster.call("CompleteInvocation", of: "Conclave", isIdempotent: true) { json in
                    json.member("Id", invocation.id)
                    json.member("IsError", outcome.isError)
                    json.member("Payload", outcome.payload)
                    if !outcome.log.isEmpty { json.member("Log", outcome.log) }
                    json.object("Report") { outcome.report.write(to: &$0) }
                }
            }
            // Return only the error code, since the message may quote the payload.
            return answer.status == 200 ? nil : answer.code ?? "status \(answer.status)"
        } catch { return "\(error)" }
    }
}
