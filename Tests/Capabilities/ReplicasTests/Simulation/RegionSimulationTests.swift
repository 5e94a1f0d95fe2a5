import Foundation
import Processes
import SeededRandom
import Testing

@testable import RegionLinks
@testable import Replicas

private let requestedSeeds = ProcessInfo.processInfo.environment["CONCLAVE_SEEDS"]

/// `CONCLAVE_SEEDS` as `7` or `1..1000`, or else the seeds of a long or a default run.
private func chosenSeeds() throws -> ClosedRange<UInt64> {
    guard let text = requestedSeeds else { return isLongRun ? 1...100 : 1...2 }
    let bounds = text.components(separatedBy: "..").map { UInt64($0) }
    guard bounds.count <= 2, let first = bounds[0], let last = bounds[bounds.count - 1], first <= last else {
        throw SetUpFailure(description: "CONCLAVE_SEEDS must be a seed or a range like 1..100")
    }
    return first...last
}

private func simulate(seed: UInt64) async throws -> RegionWorld.Report {
    try await runBlocking { try RegionWorld.run(seed: seed) }
}

@Suite("Three simulated regions", .serialized)
struct RegionSimulationTests {
    /// What a long run must have done at least once.
    private static let events: [String] = [
        ["election", "cut", "abort", "restore", "resume", "practiceCopy", "repeatedHandover", "endedSession", "fetch"],
        ["upToDateSurvivor", "laggingSurvivor", "silentRegion", "losslessRecovery", "revertedSurvivor"],
        ["olderDisks", "revertedDisks", "acceptedRevert", "secretReplica", "parameterReplica"],
        SimulatedNetwork.Fault.allCases.map(\.rawValue), Cause.Kind.allCases.map(\.rawValue),
        // The simulation has no API, so it has neither an audit trail nor failover calls to report.
        (0...UInt8.max).compactMap(Delivery.Kind.init).filter { $0 != .trail && $0 != .failoverClients }
            .map { "\($0)" },
    ].flatMap { $0 }

    @Test("no seed breaks a rule")
    func seeds() async throws {
        let seeds = try chosenSeeds()
        var missingEvents = Set(Self.events)
        var finishedCount = 0
        func check(_ report: RegionWorld.Report, of seed: UInt64) throws {
            finishedCount += 1
            missingEvents.subtract(report.coverage)
            var trace: String { report.trace.joined(separator: "\n") }
            if seeds.count == 1 { print(trace) }
            guard !report.violations.isEmpty else { return }
            let file = FileManager.default.temporaryDirectory.appendingPathComponent("region-seed-\(seed).txt")
            try trace.write(to: file, atomically: true, encoding: .utf8)
            Issue.record("CONCLAVE_SEEDS=\(seed): \(report.violations); the trace is in \(file.path)")
        }
        // Two at a time, like the simulator of consensus.
        for seed in stride(from: seeds.lowerBound, through: seeds.upperBound, by: 2) {
            async let next = seed < seeds.upperBound ? simulate(seed: seed + 1) : nil
            try check(try await simulate(seed: seed), of: seed)
            if let report = try await next { try check(report, of: seed + 1) }
        }
        // Tests/run looks for this line, since SwiftPM also succeeds if a filter matches no test.
        print("Simulated \(finishedCount) region seeds")
        guard requestedSeeds == nil else { return }
        #expect(missingEvents.isDisjoint(with: ["handover", "secretReplica", "parameterReplica"]))
        guard isLongRun else { return }
        #expect(missingEvents.isEmpty)
    }

    @Test("a seed repeats exactly", arguments: sampled(1...4))
    func sameSeedSameTrace(seed: UInt64) async throws {
        let (first, second) = (try await simulate(seed: seed), try await simulate(seed: seed))
        let difference = zip(first.trace, second.trace).first { $0 != $1 }.map { "\($0) | \($1)" }
        #expect(difference == nil)
        #expect(first.trace.count == second.trace.count)
        #expect(first.violations == [])
    }
}

#if CONCLAVE_MUTANTS
    @Suite("Planted mistakes in the region protocol", .serialized)
    struct RegionMutantTests {
        @Test(
            "some seed notices the mistake",
            arguments: isLongRun
                ? PlantedRegionFault.allCases : [.followerChangesAccounts])
        func isNoticed(fault: PlantedRegionFault) async throws {
            for seed: UInt64 in 1...100 {
                let report = try await runBlocking {
                    try RegionFaultInjector.$plantedFault.withValue(fault) { try RegionWorld.run(seed: seed) }
                }
                guard let violation = report.violations.first else { continue }
                print("Mutant \(fault), seed \(seed): \(violation)")
                if isLongRun { #expect(try await simulate(seed: seed).violations == []) }
                return
            }
            Issue.record("No seed notices \(fault).")
        }
    }
#endif
